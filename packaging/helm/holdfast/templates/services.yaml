{{- $name := include "holdfast.name" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "holdfast.memberLabels" . | nindent 4 }}
spec:
  clusterIP: None
  {{- /* Members must reach each other before they are ready. */}}
  publishNotReadyAddresses: true
  selector: {{- include "holdfast.memberLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-ready
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  selector: {{- include "holdfast.memberLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
{{- if .Values.dns.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-dns
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  {{- /* No pod is ready without a quorum, but the members still answer DNS queries. */}}
  publishNotReadyAddresses: true
  {{- with .Values.dns.clusterIP }}
  clusterIP: {{ quote . }}
  {{- end }}
  selector: {{- include "holdfast.memberLabels" . | nindent 4 }}
  ports:
    - {name: dns-udp, port: 53, targetPort: 8600, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: 8600, protocol: TCP}
{{- end }}
