{{- /*
A generated Secret is a hook that is rendered only while the Secret does not exist. Helm therefore creates the Secret before
the Jobs need it, and no upgrade, rollback or uninstallation changes it. The delete policy replaces Helm's default policy,
which would delete an existing Secret.

Argo CD has no lookup, and would replace the secrets with new random values in every sync. It must skip these objects.
*/}}
{{- $peer := include "holdfast.peerSecret" . }}
{{- if and (not .Values.peerSecret.existingSecret) (not (lookup "v1" "Secret" .Release.Namespace $peer)) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $peer }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: hook-failed
    argocd.argoproj.io/hook: Skip
immutable: true
data:
  peer-secret: {{ randAlphaNum 48 | b64enc }}
{{- end }}
{{- $users := include "holdfast.usersSecret" . }}
{{- if and .Values.users.enabled (not .Values.users.existingSecret) (not (lookup "v1" "Secret" .Release.Namespace $users)) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $users }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: hook-failed
    argocd.argoproj.io/hook: Skip
data:
  root-password: {{ randAlphaNum 32 | b64enc }}
  resize-password: {{ randAlphaNum 32 | b64enc }}
{{- end }}
