{{- /*
Prepares the cluster for an upgrade or a rollback. The Job fails if the rolling update would cost the quorum, because Kubernetes
restarts the highest ordinal first even if another pod is down. It then removes surplus members before their pods are deleted.

The Job runs before Helm updates the ConfigMap, so the mounted files describe the release before the change. The comparison
cannot happen in the template: Helm renders a rollback's hooks with the original revision, and Argo CD has no lookup.
*/}}
{{- define "holdfast.resizeScript" -}}
set -e
# Argo CD also runs this hook before the first sync.
[ -e /etc/holdfast/size/members ] || exit 0
{{- if not (or .Values.stopped .Values.skipQuorumCheck) }}
running=$(cat /etc/holdfast/size/pod-template 2>/dev/null || true)
if [ "$running" = stopped ] || [ "$running" = {{ include "holdfast.podTemplateHash" . }} ]; then
  echo "this change restarts no member"
elif ! holdfast member can-stop --rolling {{ include "holdfast.name" . }}-{{ sub (int .Values.replicas) 1 }}; then
  echo "the pods were not changed; fix the problem above, or upgrade with --set skipQuorumCheck=true" >&2
  exit 1
fi
{{- end }}
holdfast member resize {{ int .Values.replicas }} --current-size-file=/etc/holdfast/size/members
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- $hook := dict "top" . "name" "resize" "hook" "pre-upgrade,pre-rollback" "deletePolicy" "before-hook-creation,hook-succeeded" }}
  {{- include "holdfast.jobMetadata" $hook | nindent 2 }}
spec:
  {{- /* The command retries until its timeout. Another pod could resize the cluster after Helm has reported a failure. */}}
  backoffLimit: 0
  template:
    metadata: {{- include "holdfast.jobPodMetadata" $hook | nindent 6 }}
    spec:
      {{- include "holdfast.jobPodSettings" . | nindent 6 }}
      containers:
        {{- $command := list "sh" "-c" (include "holdfast.resizeScript" .) }}
        {{- $mounts := list (dict "name" "size" "mountPath" "/etc/holdfast/size" "readOnly" true) }}
        {{- include "holdfast.jobContainer" (dict "top" . "name" "resize" "user" "resize" "command" $command "mounts" $mounts) | nindent 8 }}
      {{- /* All volumes are optional, because their sources may not exist before Argo CD's first sync. */}}
      volumes:
        - {name: size, configMap: {name: {{ include "holdfast.name" . }}-size, optional: true}}
        {{- $secrets := include "holdfast.jobTlsVolume" . | fromYamlArray }}
        {{- if .Values.users.enabled }}
        {{- $users := include "holdfast.secretVolume" (list "users" (include "holdfast.usersSecret" .) "resize-password") }}
        {{- $secrets = concat $secrets (fromYamlArray $users) }}
        {{- end }}
        {{- range $secrets }}
        - {{ merge . (dict "secret" (dict "optional" true)) | toJson }}
        {{- end }}
