apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "rondel.name" . }}
  {{- include "rondel.metadata" . | nindent 2 }}
data:
  chart.hcl: |
    data_dir         = "/var/lib/rondel"
    bootstrap_expect = {{ .Values.replicas }}
    retry_join       = ["_gossip._tcp.{{ include "rondel.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}."]

    redis { address = "127.0.0.1:8703" }
    telemetry { address = ":9100" }
  values.hcl: {{ .Values.config | quote }}
