apiVersion: v1
kind: Service
metadata:
  name: {{ include "rondel.name" . }}
  {{- include "rondel.metadata" . | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  {{- if has .Values.service.type (list "LoadBalancer" "NodePort") }}
  externalTrafficPolicy: {{ .Values.service.externalTrafficPolicy | default "Local" }}
  {{- end }}
  selector: {{- include "rondel.selector" . | nindent 4 }}
  ports: {{- toYaml .Values.service.ports | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rondel.name" . }}-members
  {{- include "rondel.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # no agent is ready before it has found the others
  selector: {{- include "rondel.selector" . | nindent 4 }}
  ports:
    - { name: gossip, port: 8701 }
    - { name: rpc, port: 8702 }
    - { name: telemetry, port: 9100 }
---
# The pods that have the current configuration. Its name changes with that, so no cached DNS record leads to an older pod.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rondel.name" . }}-{{ include "rondel.checksum" . }}
  {{- include "rondel.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "rondel.selector" . | nindent 4 }}
    rondel/config: {{ include "rondel.checksum" . }}
  ports:
    - { name: settings, port: 9100 }
{{- if (.Values.redis).enabled }}
{{- if has .Values.redis.serviceName (list (include "rondel.name" .) (print (include "rondel.name" .) "-members")) }}
{{- fail (printf "redis.serviceName: the chart already has a Service named %s; choose another name, or another name for the release" .Values.redis.serviceName) }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rondel.redis.service" . }}
  {{- include "rondel.metadata" . | nindent 2 }}
spec:
  selector: {{- include "rondel.selector" . | nindent 4 }}
  ports:
    - { name: redis, port: {{ include "rondel.redis.port" . }}, targetPort: redis }
{{- end }}
