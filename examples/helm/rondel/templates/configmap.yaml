apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "rondel.name" . }}
  {{- include "rondel.metadata" . | nindent 2 }}
data:
  chart.hcl: |
    bootstrap_expect = {{ include "rondel.replicas" . }} # only if the agent cannot read its StatefulSet
    {{- include "rondel.hcl" . | nindent 4 }}
  values.hcl: {{ .Values.config | default "" | quote }}
