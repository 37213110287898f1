# A region's rules as Kyverno's users would write them: ValidatingPolicies (CEL). tests/bench/driver fills in the braces:
# .Check is for `kyverno apply` over manifests (templates and Services too, nobody asks), else it is for admission.
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: pods}
spec:
  failurePolicy: {{.FailurePolicy}}
  validationActions: [Deny]
  evaluation: {admission: {enabled: true}, background: {enabled: false}}
  autogen:
    podControllers: {controllers: []}
    validatingAdmissionPolicy: {enabled: false}
  matchConstraints:
{{- if .Check}}
    resourceRules:
    - {apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"]}
    - {apiGroups: ["apps"], apiVersions: ["v1"], operations: ["CREATE"], resources: ["deployments"]}
{{- else}}
    namespaceSelector: {matchExpressions: [{key: bench.rempart.dev/subject, operator: In, values: [kyverno, kyverno-mutation]}]}
    resourceRules:
    - {apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE", "UPDATE"], resources: ["pods", "pods/ephemeralcontainers"]}
{{- end}}
  variables:
  - name: spec
    expression: "{{if .Check}}object.kind == 'Pod' ? object.spec : object.spec.template.spec{{else}}object.spec{{end}}"
  - name: images
    expression: >-
      variables.spec.?containers.orValue([]).map(c, c.?image.orValue('')) +
      variables.spec.?initContainers.orValue([]).map(c, c.?image.orValue('')) +
      variables.spec.?ephemeralContainers.orValue([]).map(c, c.?image.orValue('')) +
      variables.spec.?volumes.orValue([]).map(v, v.?image.?reference.orValue(''))
  - name: free
    expression: "{{if .Check}}false{{else}}request.operation == 'UPDATE' && object.spec == oldObject.spec{{end}}"
  validations:
  - expression: >-
      variables.free || variables.spec.?nodeName.orValue('') == '' || variables.spec.nodeName in {{cel .Nodes}}
    message: "RP-101 spec.nodeName is not a qualified node of the region"
  - expression: >-
      variables.free || variables.spec.?tolerations.orValue([]).all(t, t.?key.orValue('') != 'rempart.dev/outside' &&
      !(t.?key.orValue('') == '' && t.?effect.orValue('') in ['', 'NoSchedule']))
    message: "RP-104 tolerates the taint of nodes outside the region"
  - expression: >-
      variables.free || variables.images.all(i, i == '' || (i.contains('/') && (i.split('/')[0].contains('.') ||
      i.split('/')[0].contains(':') || i.split('/')[0] == 'localhost' || i.split('/')[0].lowerAscii() != i.split('/')[0]) ?
      i.split('/')[0] : 'docker.io') in {{cel .Registries}})
    message: "RP-301 an image comes from a registry that the region does not allow"
  - expression: "variables.free || variables.images.all(i, i == '' || i.matches('@sha256:[0-9a-f]{64}$'))"
    message: "RP-302 an image is not named by its digest"
  - expression: >-
      variables.free || variables.images.all(i, i == '' || (i.contains('@') ? i.split('@')[1] : '') in {{cel .Released}})
    message: "RP-303 an image has not been released to the region"
{{- if not .Check}}
  - expression: >-
      variables.free || request.?subResource.orValue('') != 'ephemeralcontainers' ||
      request.userInfo.?groups.orValue([]).exists(g, g in {{cel .ExecGroups}})
    message: "RP-704 only those whom the region lists step into a pod"
---
apiVersion: policies.kyverno.io/v1
kind: MutatingPolicy
metadata: {name: selector}
spec:
  failurePolicy: Ignore
  evaluation: {admission: {enabled: true}, background: {enabled: false}}
  autogen:
    podControllers: {controllers: []}
    mutatingAdmissionPolicy: {enabled: false}
  matchConstraints:
    namespaceSelector: {matchLabels: {bench.rempart.dev/subject: kyverno-mutation}}
    resourceRules:
    - {apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"]}
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        has(object.spec.nodeSelector) ?
        [JSONPatch{op: "add", path: "/spec/nodeSelector/rempart.node-restriction.kubernetes.io~1region", value: "france"}] :
        [JSONPatch{op: "add", path: "/spec/nodeSelector", value: {"rempart.node-restriction.kubernetes.io/region": "france"}}]
{{- else}}
---
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: services}
spec:
  validationActions: [Deny]
  evaluation: {admission: {enabled: true}, background: {enabled: false}}
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["services"]}
  validations:
  - expression: "object.spec.?type.orValue('') != 'ExternalName'"
    message: "RP-501 leads to a name outside the cluster"
  - expression: "size(object.spec.?externalIPs.orValue([])) == 0"
    message: "RP-502 is an address that the Service takes for itself"
  - expression: >-
      object.spec.?type.orValue('') != 'LoadBalancer' ||
      object.spec.?loadBalancerClass.orValue('') in {{cel .LoadBalancerClasses}}
    message: "RP-503 is no load balancer class of the region"
{{- end}}
