{{- /* Destroying a key needs two people. The key service compares two user names; these policies make sure that each name
       is the user who wrote it. See crds/keydestruction.md. */}}
{{- if (include "rempart.keysValues" . | fromYaml).enabled }}
{{- $name := include "rempart.keys" . }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-destroy-request
  labels:
    {{- include "rempart.keysLabels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    # A request counts only if it names the TenantKey's uid, which nobody knows before the object exists.
    - {apiGroups: [rempart.dev], apiVersions: ["*"], operations: [UPDATE], resources: [tenantkeys]}
  matchConditions:
  - name: new-request
    expression: >-
      dyn(object).?spec.?destroy.?uid.orValue('') == dyn(oldObject).metadata.uid &&
      dyn(object).spec.destroy != dyn(oldObject).?spec.?destroy.orValue({})
  validations:
  - expression: dyn(object).spec.destroy.requestedBy == request.userInfo.username
    messageExpression: >-
      'spec.destroy.requestedBy must be your own user name, ' + request.userInfo.username + ': use `kubectl rempart key destroy`'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-destroy-request
  labels:
    {{- include "rempart.keysLabels" . | nindent 4 }}
spec:
  policyName: {{ $name }}-destroy-request
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-destroy-approval
  labels:
    {{- include "rempart.keysLabels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  paramKind: {apiVersion: rempart.dev/v1alpha1, kind: SovereignRegion}
  matchConstraints:
    resourceRules:
    # The spec is immutable.
    - {apiGroups: [rempart.dev], apiVersions: ["*"], operations: [CREATE], resources: [keydestructions]}
  variables:
  - {name: admins, expression: "dyn(params).?spec.?access.?admins.orValue([])"}
  - {name: groups, expression: "request.userInfo.?groups.orValue([])"}
  validations:
  - expression: object.spec.approvedBy == request.userInfo.username
    messageExpression: >-
      'spec.approvedBy must be your own user name, ' + request.userInfo.username + ': use `kubectl rempart key destroy --approve`'
    reason: Forbidden
  - expression: authorizer.group('rempart.dev').resource('sovereignregions').name(object.spec.region).check('update').allowed()
    messageExpression: >-
      'only an admin of the region can approve: you need RBAC permission to update sovereignregions/' + object.spec.region
    reason: Forbidden
  # As RP-702 decides who may change the region.
  - expression: >-
      dyn(params).metadata.name != object.spec.region || size(variables.admins) == 0 || 'system:masters' in variables.groups ||
      ('user:' + request.userInfo.username) in variables.admins || variables.groups.exists(g, ('group:' + g) in variables.admins)
    messageExpression: >-
      'only an admin of the region can approve: ask someone in spec.access.admins of sovereignregions/' + object.spec.region
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-destroy-approval
  labels:
    {{- include "rempart.keysLabels" . | nindent 4 }}
spec:
  policyName: {{ $name }}-destroy-approval
  paramRef: {selector: {}, parameterNotFoundAction: Deny}
  validationActions: [Deny]
{{- end }}
