{{/* The name of the StatefulSet and of the headless Service. The limit leaves space for the suffixes of other names and labels. */}}
{{- define "holdfast.name" -}}
{{ ternary .Release.Name (printf "%s-holdfast" .Release.Name) (contains "holdfast" .Release.Name) | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "holdfast.domain" -}}
{{ include "holdfast.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "holdfast.peerSecret" -}}
{{ .Values.peerSecret.existingSecret | default (printf "%s-peer" (include "holdfast.name" .)) }}
{{- end }}

{{- define "holdfast.usersSecret" -}}
{{ .Values.users.existingSecret | default (printf "%s-users" (include "holdfast.name" .)) }}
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
securityContext: {{ toJson .Values.podSecurityContext }}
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

{{/*
A container of a Job, which runs one holdfast command.
Takes a dict: "top" (the chart's context), "name", "args", "user" (used if users are enabled) and optionally "mounts".
*/}}
{{- define "holdfast.command" -}}
{{- $values := .top.Values -}}
- name: {{ .name }}
  {{- include "holdfast.containerSettings" .top | nindent 2 }}
  command: [holdfast]
  args:
    - --endpoints={{ include "holdfast.domain" .top }}:2379
    - --timeout={{ $values.jobs.timeout }}
    {{- if $values.tls.client.existingSecret }}
    - --tls={{ $values.tls.client.mode }}
    - --ca=/etc/holdfast/tls/ca.crt
    {{- end }}
    {{- if $values.tls.client.requireClientCert }}
    - --cert=/etc/holdfast/tls/tls.crt
    - --key=/etc/holdfast/tls/tls.key
    {{- end }}
    {{- if $values.users.enabled }}
    - --user={{ .user }}
    - --password-file=/etc/holdfast/users/{{ .user }}-password
    {{- end }}
    {{- range .args }}
    - {{ quote . }}
    {{- end }}
  resources: {{ toJson $values.jobs.resources }}
  volumeMounts:
    {{- if $values.tls.client.existingSecret }}
    - {name: tls, mountPath: /etc/holdfast/tls, readOnly: true}
    {{- end }}
    {{- if $values.users.enabled }}
    - {name: users, mountPath: /etc/holdfast/users, readOnly: true}
    {{- end }}
    {{- range .mounts }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{/* The TLS volume of a Job. A Job gets the private key only if it must present a certificate. */}}
{{- define "holdfast.jobTlsVolume" -}}
{{- with .Values.tls.client }}
{{- if .requireClientCert }}
{{- include "holdfast.secretVolume" (list "tls" .existingSecret "ca.crt" "tls.crt" "tls.key") }}
{{- else if .existingSecret }}
{{- include "holdfast.secretVolume" (list "tls" .existingSecret "ca.crt") }}
{{- end }}
{{- end }}
{{- end }}
