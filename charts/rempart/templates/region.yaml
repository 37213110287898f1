{{- /* Takes a path, a wanted and a stored value, and returns the paths at which they differ. Defaults of the CRD do not count. */}}
{{- define "rempart.differences" }}
{{- if and (kindIs "map" .wanted) (kindIs "map" .stored) }}
{{- range $field, $value := .wanted }}{{ include "rempart.differences" (dict "path" (printf "%s.%s" $.path $field) "wanted" $value "stored" (get $.stored $field)) }}{{ end }}
{{- else if and (kindIs "slice" .wanted) (kindIs "slice" .stored) (eq (len (.wanted | default list)) (len (.stored | default list))) }}
{{- range $i, $value := .wanted }}{{ include "rempart.differences" (dict "path" (printf "%s[%d]" $.path $i) "wanted" $value "stored" (index $.stored $i)) }}{{ end }}
{{- else if not (has (toJson .wanted) (list "null" (toJson .stored))) }} {{ .path }}
{{- end }}
{{- end }}
{{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "sovereignregions.rempart.dev" }}
{{- /* This is an upgrade without its values. It would remove the key service too, and Helm 3 could not roll the region back. */}}
{{- if and $crd .Release.IsUpgrade (not .Values.region) }}
{{- range (lookup "rempart.dev/v1alpha1" "SovereignRegion" "" "").items }}
{{- if and (eq (dig "metadata" "labels" "app.kubernetes.io/instance" "" .) $.Release.Name) (not .metadata.deletionTimestamp) (ge (add1 (dig "spec" "helmRevision" 0 .)) $.Release.Revision) }}
{{- fail (printf "region: this release has the region %[1]s, but these values have none: add -f or --reuse-values. To manage it elsewhere, first run `kubectl label sovereignregion %[1]s app.kubernetes.io/instance-`" .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.region }}
{{- /* Helm 3 adopts a region that an uninstall has left, but changes nothing in it, neither now nor at the next upgrade. */}}
{{- if and $crd $.Release.IsInstall (hasPrefix "v3" $.Capabilities.HelmVersion.Version) }}
{{- with lookup "rempart.dev/v1alpha1" "SovereignRegion" "" .name }}
{{- with include "rempart.differences" (dict "path" "spec" "wanted" (omit $.Values.region.spec "helmRevision" "enforcement") "stored" .spec) }}
{{- fail (printf "region.spec: the region exists, and Helm would keep its present%s. First run `helm template` with these values and `-s templates/region.yaml | kubectl apply -f -`" .) }}
{{- end }}
{{- end }}
{{- end }}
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
    {{- with .spec.enforcement }}
    # Tells the preview of an edit that values without this field would reset it.
    rempart.dev/enforcement-in-values: {{ . | quote }}
    {{- end }}
spec:
  {{- toYaml (omit .spec "helmRevision") | nindent 2 }}
  {{- /* Lets `helm rollback` remove allow-lists. Server-side apply would fail on a CRD that lacks the field. */}}
  {{- if and $crd (or (($.Values.crds).upgradeJob).enabled (contains "\"helmRevision\"" (toJson $crd.spec))) }}
  {{- /* The region outlives `helm uninstall`, and the next install is no rollback. */}}
  {{- $stored := dig "spec" "helmRevision" 0 (lookup "rempart.dev/v1alpha1" "SovereignRegion" "" .name) }}
  helmRevision: {{ max $.Release.Revision (add1 $stored) }}
  {{- end }}
{{- end }}
