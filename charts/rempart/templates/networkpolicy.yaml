{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "rempart.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rempart.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "rempart.selector" . | nindent 6 }}
  policyTypes: [Egress]
  egress:
  {{- include "rempart.clusterEgress" . | nindent 2 }}
  {{- with $policy.services }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
{{- with include "rempart.keysValues" . | fromYaml }}
{{- if and .enabled .networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "rempart.keys" $ }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "rempart.keysLabels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "rempart.keysSelector" $ | nindent 6 }}
  policyTypes: [Ingress, Egress]
  # From anywhere: clients are in every namespace, and the API server's proxy is in none. A sidecar's ports stay closed.
  ingress:
  - ports:
    {{- range list 8200 $.Values.metrics.port $.Values.health.port }}
    - {port: {{ . }}, protocol: TCP}
    {{- end }}
  egress:
  {{- include "rempart.clusterEgress" $ | nindent 2 }}
  {{- with .networkPolicy.egress }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
{{- end }}
