{{- /*
Removes surplus members before the StatefulSet deletes their pods. The Job runs before Helm updates the ConfigMap, so the
mounted file contains the size before the change. Helm renders a rollback's hooks with the original revision, so only the
command can compare the two sizes.
*/}}
{{- $name := include "holdfast.name" . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-resize
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- /* The command retries until its timeout. Another pod could resize the cluster after Helm has reported a failure. */}}
  backoffLimit: 0
  template:
    metadata:
      labels: {{ merge (include "holdfast.labels" . | fromYaml) (dict "app.kubernetes.io/component" "resize") .Values.podLabels | toJson }}
    spec:
      {{- include "holdfast.podSettings" . | nindent 6 }}
      restartPolicy: Never
      containers:
        {{- $args := list "member" "resize" (int .Values.replicas) "--current-size-file=/etc/holdfast/size/members" }}
        {{- $mounts := list (dict "name" "size" "mountPath" "/etc/holdfast/size" "readOnly" true) }}
        {{- include "holdfast.command" (dict "top" . "name" "resize" "user" "resize" "args" $args "mounts" $mounts) | nindent 8 }}
      volumes:
        - {name: size, configMap: {name: {{ $name }}-size}}
        {{- include "holdfast.jobTlsVolume" . | nindent 8 }}
        {{- if .Values.users.enabled }}
        {{- include "holdfast.secretVolume" (list "users" (include "holdfast.usersSecret" .) "resize-password") | nindent 8 }}
        {{- end }}
