{{/*
The members' pod template.

holdfastd rejects unknown arguments but ignores unknown variables. An option that the previous release lacks is therefore a
variable, unless the user has asked for it with a value.
*/}}
{{- define "holdfast.podTemplate" -}}
{{- $name := include "holdfast.name" . }}
{{- $domain := include "holdfast.domain" . }}
{{- $any := ternary "[::]" "0.0.0.0" .Values.ipv6 }}
{{- $labels := include "holdfast.memberLabels" . | fromYaml -}}
metadata:
  labels: {{ merge (deepCopy $labels) .Values.podLabels | toJson }}
  {{- with .Values.podAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- include "holdfast.podSettings" . | nindent 2 }}
  {{- with include "holdfast.serviceAccount" . }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (eq .Values.spread.zones "required") }}
      labelSelector: {matchLabels: {{ toJson $labels }}}
  affinity:
    podAntiAffinity:
      {{- $sameNode := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $labels) }}
      {{- if eq .Values.spread.nodes "required" }}
      requiredDuringSchedulingIgnoredDuringExecution:
        - {{ toJson $sameNode }}
      {{- else }}
      preferredDuringSchedulingIgnoredDuringExecution:
        - {weight: 100, podAffinityTerm: {{ toJson $sameNode }}}
      {{- end }}
  {{- with .Values.initContainers }}
  initContainers: {{ toJson . }}
  {{- end }}
  containers:
    - name: holdfastd
      {{- include "holdfast.containerSettings" . | nindent 6 }}
      {{- if .Values.restore.upload }}
      command:
        - sh
        - -c
        - |
          trap 'exit 0' TERM
          echo "waiting for a complete backup in /mnt/restore/upload.backup"
          until [ -e /mnt/restore/upload.backup ] && holdfast snapshot show /mnt/restore/upload.backup; do sleep 1; done
          exec holdfastd "$@"
        - sh
      {{- else }}
      command: [holdfastd]
      {{- end }}
      args:
        - --name=$(POD_NAME)
        - --data-dir=/var/lib/holdfast/data
        - --listen={{ $any }}:2379
        - --advertise=$(POD_NAME).{{ $domain }}:2379
        - --peer-listen={{ $any }}:2380
        - --pages-listen={{ $any }}:2381
        - --member-address={{ $name }}-{n}.{{ $domain }}:2380
        - --member-count-file=/etc/holdfast/size/members
        - --peer-secret-file=/etc/holdfast/peer/peer-secret
        {{- if .Values.peerSecret.extraSecret }}
        - --peer-extra-secret-file=/etc/holdfast/peer-extra/peer-secret
        {{- end }}
        - --cors
        - {{ join "," .Values.cors | quote }}
        {{- with .Values.tls.client }}
        {{- if .existingSecret }}
        - --tls={{ .mode }}
        - --cert=/etc/holdfast/tls/tls.crt
        - --key=/etc/holdfast/tls/tls.key
        - --client-ca=/etc/holdfast/tls/ca.crt
        {{- end }}
        {{- if .requireClientCert }}
        - --require-client-cert
        {{- end }}
        {{- end }}
        {{- if .Values.tls.peer.existingSecret }}
        - --peer-tls={{ .Values.tls.peer.mode }}
        - --peer-cert=/etc/holdfast/peer-tls/tls.crt
        - --peer-key=/etc/holdfast/peer-tls/tls.key
        - --peer-ca=/etc/holdfast/peer-tls/ca.crt
        {{- end }}
        {{- if .Values.dns.enabled }}
        - --dns-listen={{ $any }}:8600
        - --dns-domain={{ .Values.dns.domain }}
        {{- with .Values.dns.user }}
        - {{ printf "--dns-user=%s" . | quote }}
        {{- end }}
        {{- end }}
        {{- if .Values.backups.enabled }}
        - --backup-dir={{ if .Values.backups.volume }}/var/backups/holdfast{{ else }}/var/lib/holdfast/backups{{ end }}
        - --backup-interval={{ .Values.backups.interval }}
        - --backup-keep={{ int .Values.backups.keep }}
        {{- end }}
        {{- with .Values.restore.path }}
        - {{ printf "--restore=%s/%s" (ternary "/var/backups/holdfast" "/mnt/restore" (empty $.Values.restore.volume)) . | quote }}
        {{- end }}
        {{- if .Values.restore.upload }}
        - --restore=/mnt/restore/upload.backup
        {{- end }}
        {{- if .Values.restore.newPasswords }}
        - --restore-passwords
        {{- end }}
        {{- with .Values.forceNewCluster }}
        - --force-new-cluster={{ . }}
        {{- end }}
        {{- range .Values.extraArgs }}
        - {{ quote . }}
        {{- end }}
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        {{- /* The endpoints are for the holdfast command under kubectl exec. */}}
        {{- include "holdfast.endpointVariables" . | nindent 8 }}
        {{- if .Values.users.enabled }}
        - {name: HOLDFAST_ROOT_PASSWORD_FILE, value: /etc/holdfast/users/root-password}
        - {name: HOLDFAST_OPERATOR_USER, value: resize}
        - {name: HOLDFAST_OPERATOR_PASSWORD_FILE, value: /etc/holdfast/users/resize-password}
        {{- end }}
        {{- if .Values.backups.enabled }}
        - {name: HOLDFAST_EMPTY_START, value: {{ .Values.backups.emptyStart | default "wait" }}}
        {{- end }}
      ports:
        - {name: client, containerPort: 2379}
        - {name: peer, containerPort: 2380}
        - {name: metrics, containerPort: 2381}
        {{- if .Values.dns.enabled }}
        - {name: dns-udp, containerPort: 8600, protocol: UDP}
        - {name: dns-tcp, containerPort: 8600, protocol: TCP}
        {{- end }}
      {{- /* A member may take ten minutes to load its data. */}}
      startupProbe: {httpGet: {path: /livez, port: metrics}, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 300}
      {{- /* A member that waited for its peers has passed the startup probe, and may still have to load a large state. */}}
      livenessProbe: {httpGet: {path: /livez, port: metrics}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 30}
      {{- /* The linearizable read of /readyz times out after 3 s. Renewals and deletes must reach members with full disks. */}}
      readinessProbe:
        {httpGet: {path: "/readyz?exclude=short_of_space", port: metrics}, periodSeconds: 5, timeoutSeconds: 4, failureThreshold: 2}
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/holdfast}
        - {name: tmp, mountPath: /tmp}
        {{- /* The kubelet updates a ConfigMap only if it is mounted without subPath. */}}
        - {name: size, mountPath: /etc/holdfast/size, readOnly: true}
        - {name: peer, mountPath: /etc/holdfast/peer, readOnly: true}
        {{- if .Values.peerSecret.extraSecret }}
        - {name: peer-extra, mountPath: /etc/holdfast/peer-extra, readOnly: true}
        {{- end }}
        {{- if .Values.users.enabled }}
        - {name: users, mountPath: /etc/holdfast/users, readOnly: true}
        {{- end }}
        {{- if .Values.tls.client.existingSecret }}
        - {name: tls, mountPath: /etc/holdfast/tls, readOnly: true}
        {{- end }}
        {{- if .Values.tls.peer.existingSecret }}
        - {name: peer-tls, mountPath: /etc/holdfast/peer-tls, readOnly: true}
        {{- end }}
        {{- if .Values.backups.volume }}
        - {name: backups, mountPath: /var/backups/holdfast}
        {{- end }}
        {{- if .Values.restore.volume }}
        - {name: restore, mountPath: /mnt/restore, readOnly: true}
        {{- else if .Values.restore.upload }}
        - {name: restore, mountPath: /mnt/restore}
        {{- end }}
        {{- range .Values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
    {{- range .Values.sidecars }}
    - {{ toJson . }}
    {{- end }}
  volumes:
    - {name: tmp, emptyDir: {}}
    - {name: size, configMap: {name: {{ $name }}-size}}
    {{- include "holdfast.secretVolume" (list "peer" (include "holdfast.peerSecret" .) "peer-secret") | nindent 4 }}
    {{- with .Values.peerSecret.extraSecret }}
    {{- include "holdfast.secretVolume" (list "peer-extra" . "peer-secret") | nindent 4 }}
    {{- end }}
    {{- if .Values.users.enabled }}
    {{- include "holdfast.secretVolume" (list "users" (include "holdfast.usersSecret" .) "root-password" "resize-password") | nindent 4 }}
    {{- end }}
    {{- with .Values.tls.client.existingSecret }}
    {{- include "holdfast.secretVolume" (list "tls" . "ca.crt" "tls.crt" "tls.key") | nindent 4 }}
    {{- end }}
    {{- with .Values.tls.peer.existingSecret }}
    {{- include "holdfast.secretVolume" (list "peer-tls" . "ca.crt" "tls.crt" "tls.key") | nindent 4 }}
    {{- end }}
    {{- with .Values.backups.volume }}
    - {{ merge (dict "name" "backups") . | toJson }}
    {{- end }}
    {{- with .Values.restore.volume }}
    - {{ merge (dict "name" "restore") . | toJson }}
    {{- end }}
    {{- if .Values.restore.upload }}
    - {name: restore, emptyDir: {}}
    {{- end }}
    {{- range .Values.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{/*
Identifies the pod template. The hash includes the storage values, because Helm has already updated the ConfigMap when
Kubernetes rejects a change to them. The corrected upgrade must still count as a change.
*/}}
{{- define "holdfast.podTemplateHash" -}}
{{ list (include "holdfast.podTemplate" . | fromYaml) .Values.storage | toJson | sha256sum }}
{{- end }}
