{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "rondel.name" . }}
  {{- include "rondel.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "rondel.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "rondel.selector" . | nindent 14 }}
    - ports:
        - { port: telemetry }
        {{- range .Values.service.ports }}
        - { port: {{ .targetPort | default .port }}, protocol: {{ .protocol | default "TCP" }} }
        {{- end }}
    {{- if (.Values.redis).enabled }}
    - ports: [{ port: redis }]
      from: {{ .Values.networkPolicy.redisFrom | default (list (dict "podSelector" dict)) | toJson }}
    {{- end }}
    {{- with .Values.networkPolicy.ingress }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
