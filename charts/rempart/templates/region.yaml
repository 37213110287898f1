{{- with .Values.region }}
apiVersion: rempart.dev/v1alpha1
kind: SovereignRegion
metadata:
  name: {{ .name | quote }}
  labels:
    {{- include "rempart.labels" $ | nindent 4 }}
  annotations:
    # Uninstalling the operator does not lift a perimeter; and it is the operator that would have to let the region go.
    helm.sh/resource-policy: keep
spec:
  {{- toYaml (omit .spec "helmRevision") | nindent 2 }}
  {{- /* Lets `helm rollback` remove allow-lists. Server-side apply would fail on a CRD that lacks the field. */}}
  {{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "sovereignregions.rempart.dev" }}
  {{- if and $crd (or (($.Values.crds).upgradeJob).enabled (contains "\"helmRevision\"" (toJson $crd.spec))) }}
  {{- /* The region outlives `helm uninstall`, and the next install is no rollback. */}}
  {{- $stored := dig "spec" "helmRevision" 0 (lookup "rempart.dev/v1alpha1" "SovereignRegion" "" .name) }}
  helmRevision: {{ max $.Release.Revision (add1 $stored) }}
  {{- end }}
{{- end }}
