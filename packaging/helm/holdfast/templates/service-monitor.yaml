{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "holdfast.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge (include "holdfast.labels" . | fromYaml) .Values.serviceMonitor.labels | toJson }}
spec:
  {{- /* The alert rules select job="holdfast". */}}
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "holdfast.memberLabels" . | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ .Values.serviceMonitor.interval }}
      {{- /* A pod keeps its name, but not its IP address. */}}
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
