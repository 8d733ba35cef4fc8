{{- $name := include "holdfast.name" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ ternary 0 (int .Values.replicas) .Values.stopped }}
  {{- /* A new cluster waits for all its members, so no pod may wait until another pod is ready. */}}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "holdfast.memberLabels" . | nindent 6 }}
  template: {{- include "holdfast.podTemplate" . | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
