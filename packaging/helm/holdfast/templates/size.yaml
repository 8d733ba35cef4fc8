{{- /* The size is not in the pods' arguments, so that scaling restarts no member. */}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "holdfast.name" . }}-size
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    {{- /* users-job.yaml reads this annotation during the next upgrade. */}}
    holdfast/runs-with-users: {{ include "holdfast.runsWithUsers" . | quote }}
data:
  members: {{ int .Values.replicas | quote }}
  {{- /* resize-job.yaml reads this key during the next upgrade or rollback. */}}
  pod-template: {{ ternary "stopped" (include "holdfast.podTemplateHash" .) .Values.stopped | quote }}
