{{- if not .Values.existingSecret }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace (include "rondel.name" .) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "rondel.name" . }}
  {{- include "rondel.metadata" . | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep # as Kubernetes keeps the volumes
data:
  secret: {{ dig "data" "secret" (randBytes 32 | b64enc) $installed | quote }}
{{- end }}
