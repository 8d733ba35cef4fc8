{{- /*
Enables authentication on an existing cluster, and creates or updates the user of the resize Job. Every step is idempotent.
The members of a new cluster create both users themselves.

The steps need a quorum, so an upgrade omits the Job if the release already runs with users and the Job has succeeded.
A Job that is older than the ConfigMap belongs to an earlier installation.
*/}}
{{- if eq (include "holdfast.runsWithUsers" .) "true" }}
{{- $name := include "holdfast.name" . }}
{{- $job := lookup "batch/v1" "Job" .Release.Namespace (printf "%s-users" $name) }}
{{- $size := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-size" $name) }}
{{- $runsWithUsers := eq (dig "metadata" "annotations" "holdfast/runs-with-users" "" $size) "true" }}
{{- $isCurrent := ge (dig "metadata" "creationTimestamp" "" $job) (dig "metadata" "creationTimestamp" "" $size) }}
{{- if not (and $runsWithUsers $isCurrent (dig "status" "succeeded" 0 $job)) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- $hook := dict "top" . "name" "users" "hook" "post-install,post-upgrade" "deletePolicy" "before-hook-creation" }}
  {{- include "holdfast.jobMetadata" $hook | nindent 2 }}
spec:
  backoffLimit: 3
  template:
    metadata: {{- include "holdfast.jobPodMetadata" $hook | nindent 6 }}
    spec:
      {{- include "holdfast.jobPodSettings" . | nindent 6 }}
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
        {{- $command := splitList " " (print "holdfast " (last .)) }}
        {{- include "holdfast.jobContainer" (dict "top" $ "name" (first .) "user" "root" "command" $command) | nindent 8 }}
        {{- end }}
      containers:
        {{- $command := list "holdfast" "user" "grant" "resize" "resize" }}
        {{- include "holdfast.jobContainer" (dict "top" . "name" "grant-role" "user" "root" "command" $command) | nindent 8 }}
      volumes:
        {{- include "holdfast.secretVolume" (list "users" (include "holdfast.usersSecret" .) "root-password" "resize-password") | nindent 8 }}
        {{- include "holdfast.jobTlsVolume" . | nindent 8 }}
{{- end }}
{{- end }}
