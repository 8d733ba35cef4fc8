{{- /* Rules that involve several values. values.schema.json checks each single value. */}}
{{- $name := include "holdfast.name" . }}
{{- if and .Values.tls.client.requireClientCert (not .Values.tls.client.existingSecret) }}
{{- fail "tls.client.requireClientCert requires tls.client.existingSecret" }}
{{- end }}
{{- if and .Values.users.existingSecret (not .Values.users.enabled) }}
{{- fail "users.existingSecret requires users.enabled" }}
{{- end }}
{{- if and .Values.dns.enabled .Values.users.enabled (not .Values.dns.user) }}
{{- fail "dns.user is required when users are enabled, because DNS queries would otherwise find no service" }}
{{- end }}
{{- if and .Values.restore.path (not .Values.restore.volume) (not .Values.backups.volume) }}
{{- fail "restore.path requires restore.volume or backups.volume" }}
{{- end }}
{{- if and .Values.restore.volume (not .Values.restore.path) }}
{{- fail "restore.volume requires restore.path" }}
{{- end }}
{{- with .Values.forceNewCluster }}
{{- $pods := list }}
{{- range until (int $.Values.replicas) }}
{{- $pods = append $pods (printf "%s-%d" $name .) }}
{{- end }}
{{- if not (has . $pods) }}
{{- fail (printf "forceNewCluster must be one of %s" (join ", " $pods)) }}
{{- end }}
{{- end }}
