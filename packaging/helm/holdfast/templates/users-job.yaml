{{- /*
Enables authentication and creates the user of the resize Job. Every step is idempotent.

The steps need a quorum, so an upgrade omits the Job if the release already runs with users and the Job has succeeded.
A Job that is older than the ConfigMap belongs to an earlier installation.
*/}}
{{- if and .Values.users.enabled (not .Values.stopped) }}
{{- $name := include "holdfast.name" . }}
{{- $job := lookup "batch/v1" "Job" .Release.Namespace (printf "%s-users" $name) }}
{{- $size := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-size" $name) }}
{{- $runsWithUsers := eq (dig "metadata" "annotations" "holdfast/runs-with-users" "" $size) "true" }}
{{- $isCurrent := ge (dig "metadata" "creationTimestamp" "" $job) (dig "metadata" "creationTimestamp" "" $size) }}
{{- if not (and $runsWithUsers $isCurrent (dig "status" "succeeded" 0 $job)) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-users
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 3
  template:
    metadata:
      labels: {{ merge (include "holdfast.labels" . | fromYaml) (dict "app.kubernetes.io/component" "users") .Values.podLabels | toJson }}
    spec:
      {{- include "holdfast.podSettings" . | nindent 6 }}
      restartPolicy: Never
      {{- /* Init containers run in order. The steps after "enable" fail if the Secret does not contain root's password. */}}
      {{- $steps := list
        (list "add-root" "user add root --if-not-exists --password-file=/etc/holdfast/users/root-password")
        (list "grant-root" "user grant root root")
        (list "enable" "auth enable")
        (list "add-role" "role add resize --if-not-exists")
        (list "grant-permission" "role grant resize administer cluster")
        (list "add-user" "user add resize --if-not-exists --no-password")
        (list "set-password" "user passwd resize --password-file=/etc/holdfast/users/resize-password") }}
      initContainers:
        {{- range $steps }}
        {{- include "holdfast.command" (dict "top" $ "name" (first .) "user" "root" "args" (splitList " " (last .))) | nindent 8 }}
        {{- end }}
      containers:
        {{- include "holdfast.command" (dict "top" . "name" "grant-role" "user" "root" "args" (list "user" "grant" "resize" "resize")) | nindent 8 }}
      volumes:
        {{- include "holdfast.secretVolume" (list "users" (include "holdfast.usersSecret" .) "root-password" "resize-password") | nindent 8 }}
        {{- include "holdfast.jobTlsVolume" . | nindent 8 }}
{{- end }}
{{- end }}
