{{- with .Values.region }}
{{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "sovereignregions.rempart.dev" }}
{{- /* Helm keeps the former region, and that keeps its nodes. So a mistyped name would leave a stalled region behind, also after its correction. */}}
{{- if and $crd (not (lookup "rempart.dev/v1alpha1" "SovereignRegion" "" .name)) }}
{{- range $old := (lookup "rempart.dev/v1alpha1" "SovereignRegion" "" "").items }}
{{- if and (eq (dig "metadata" "labels" "app.kubernetes.io/instance" "" $old) $.Release.Name) (not $old.metadata.deletionTimestamp) (eq $old.spec.country $.Values.region.spec.country) }}
{{- fail (printf "region.name: this release's region is %[1]s, and a region cannot be renamed. To add a second one, first run `kubectl label sovereignregion %[1]s app.kubernetes.io/instance-`" $old.metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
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
  {{- if and $crd (or (($.Values.crds).upgradeJob).enabled (contains "\"helmRevision\"" (toJson $crd.spec))) }}
  {{- /* The region outlives `helm uninstall`, and the next install is no rollback. */}}
  {{- $stored := dig "spec" "helmRevision" 0 (lookup "rempart.dev/v1alpha1" "SovereignRegion" "" .name) }}
  helmRevision: {{ max $.Release.Revision (add1 $stored) }}
  {{- end }}
{{- end }}
