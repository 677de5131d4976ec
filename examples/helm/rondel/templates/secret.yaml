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
{{- if and (.Values.redis).enabled (not .Values.redis.existingSecret) }}
{{- $name := print (include "rondel.name" .) "-redis" }}
{{- $password := dig "data" "password" (randAlphaNum 32 | b64enc) (lookup "v1" "Secret" .Release.Namespace $name) | b64dec }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "rondel.metadata" . | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep # applications still have the password
data:
  password: {{ b64enc $password }}
  url: {{ printf "redis://:%s@%s.%s:%s" (urlquery $password | replace "+" "%20") (include "rondel.redis.service" .) (include "rondel.domain" .) (include "rondel.redis.port" .) | b64enc }}
{{- end }}
