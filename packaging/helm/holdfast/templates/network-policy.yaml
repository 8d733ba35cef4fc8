{{- if (.Values.networkPolicy).enabled }}
{{- $members := dict "matchLabels" (include "holdfast.memberLabels" . | fromYaml) }}
{{- $release := dict "matchLabels" (include "holdfast.labels" . | fromYaml) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "holdfast.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  podSelector: {{ toJson $members }}
  policyTypes: [Ingress]
  {{- /* A rule without "from" allows every source. */}}
  ingress:
    - ports: [{port: 2380, protocol: TCP}]
      from: [{podSelector: {{ toJson $members }}}]
    - ports: [{port: 2379, protocol: TCP}]
      {{- with .Values.networkPolicy.clients }}
      {{- /* The members and the Jobs are clients too. */}}
      from: {{ prepend . (dict "podSelector" $release) | toJson }}
      {{- end }}
    - ports: [{port: 2381, protocol: TCP}]
      {{- with .Values.networkPolicy.metrics }}
      from: {{ toJson . }}
      {{- end }}
    {{- if .Values.dns.enabled }}
    - ports: [{port: 8600, protocol: UDP}, {port: 8600, protocol: TCP}]
    {{- end }}
{{- end }}
