{{/*
After "helm upgrade --reuse-values", the values that an earlier chart did not have are missing. The templates therefore treat
a missing value as its default, and write (.Values.group).name for a group that may be missing.
*/}}

{{/* The name of the StatefulSet and of the headless Service. The limit leaves space for the suffixes of other names and labels. */}}
{{- define "holdfast.name" -}}
{{ ternary .Release.Name (printf "%s-holdfast" .Release.Name) (contains "holdfast" .Release.Name) | trunc 52 | trimSuffix "-" }}
{{- end }}

{{/*
The domain of the headless Service, for a container's arguments and variables. The kubelet fills in the namespace, so a copy of
the manifests in another namespace never connects to the original cluster.
*/}}
{{- define "holdfast.domain" -}}
{{ include "holdfast.name" . }}.$(POD_NAMESPACE).svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "holdfast.endpointVariables" -}}
- {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
- {name: HOLDFAST_ENDPOINTS, value: "{{ include "holdfast.domain" . }}:2379"}
{{- end }}

{{- define "holdfast.peerSecret" -}}
{{ .Values.peerSecret.existingSecret | default (printf "%s-peer" (include "holdfast.name" .)) }}
{{- end }}

{{- define "holdfast.usersSecret" -}}
{{ .Values.users.existingSecret | default (printf "%s-users" (include "holdfast.name" .)) }}
{{- end }}

{{/* "true" if the users Job can run. During an upload, Helm must return before the members start. */}}
{{- define "holdfast.runsWithUsers" -}}
{{ and .Values.users.enabled (not .Values.stopped) (not .Values.restore.upload) }}
{{- end }}

{{/* The service account of the members, or nothing for the namespace's default account. */}}
{{- define "holdfast.serviceAccount" -}}
{{ (.Values.serviceAccount).name | default (ternary "" (include "holdfast.name" .) (not (.Values.serviceAccount).create)) }}
{{- end }}

{{- define "holdfast.labels" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the members' pods and the headless Service, but not the pods of the Jobs. */}}
{{- define "holdfast.memberLabels" -}}
{{ include "holdfast.labels" . }}
app.kubernetes.io/component: member
{{- end }}

{{/* The pod settings that the members and the Jobs share. */}}
{{- define "holdfast.podSettings" -}}
automountServiceAccountToken: false
{{- /* Service links would set variables that start with HOLDFAST_, the prefix of the programs' options. */}}
enableServiceLinks: false
{{- if .Values.assignedUserIds }}
securityContext: {{ omit .Values.podSecurityContext "runAsUser" "runAsGroup" "fsGroup" | toJson }}
{{- else }}
securityContext: {{ toJson .Values.podSecurityContext }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "holdfast.containerSettings" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{/* Takes a list: the volume's name, the Secret's name, and the keys that the pod may read. */}}
{{- define "holdfast.secretVolume" -}}
- name: {{ index . 0 }}
  secret:
    secretName: {{ index . 1 | quote }}
    defaultMode: 288 {{- /* 0440 */}}
    items:
      {{- range slice . 2 }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
{{- end }}
