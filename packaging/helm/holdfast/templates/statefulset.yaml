{{- $name := include "holdfast.name" . }}
{{- $domain := include "holdfast.domain" . }}
{{- $any := ternary "[::]" "0.0.0.0" .Values.ipv6 }}
{{- $labels := include "holdfast.memberLabels" . | fromYaml }}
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
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ merge (deepCopy $labels) .Values.podLabels | toJson }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "holdfast.podSettings" . | nindent 6 }}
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
          {{- include "holdfast.containerSettings" . | nindent 10 }}
          command: [holdfastd]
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
            {{- with .Values.forceNewCluster }}
            - --force-new-cluster={{ . }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- /* For the holdfast command under kubectl exec. */}}
            - {name: HOLDFAST_ENDPOINTS, value: "{{ $domain }}:2379"}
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
          {{- /* The linearizable read of /readyz times out after 3 s. */}}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 5, timeoutSeconds: 4, failureThreshold: 2}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: tmp, mountPath: /tmp}
            {{- /* The kubelet updates a ConfigMap only if it is mounted without subPath. */}}
            - {name: size, mountPath: /etc/holdfast/size, readOnly: true}
            - {name: peer, mountPath: /etc/holdfast/peer, readOnly: true}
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
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: size, configMap: {name: {{ $name }}-size}}
        {{- include "holdfast.secretVolume" (list "peer" (include "holdfast.peerSecret" .) "peer-secret") | nindent 8 }}
        {{- with .Values.tls.client.existingSecret }}
        {{- include "holdfast.secretVolume" (list "tls" . "ca.crt" "tls.crt" "tls.key") | nindent 8 }}
        {{- end }}
        {{- with .Values.tls.peer.existingSecret }}
        {{- include "holdfast.secretVolume" (list "peer-tls" . "ca.crt" "tls.crt" "tls.key") | nindent 8 }}
        {{- end }}
        {{- with .Values.backups.volume }}
        - {{ merge (dict "name" "backups") . | toJson }}
        {{- end }}
        {{- with .Values.restore.volume }}
        - {{ merge (dict "name" "restore") . | toJson }}
        {{- end }}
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
