{{- $name := include "rondel.name" . }}
{{- if (.Values.serviceMonitor).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  {{- include "rondel.metadata" . | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "rondel.selector" . | nindent 6 }}
  endpoints:
    - port: telemetry # of the Service {{ $name }}-members, which is also the job's name
      interval: {{ .Values.serviceMonitor.interval | default "15s" }}
      honorLabels: true # the operator would replace Rondel's label "service" with its own
{{- end }}
{{- if (.Values.prometheusRule).enabled }}
{{- /* The rules add up all agents, so each metric is limited to this release. */}}
{{- $alerts := .Files.Get "alerts.yml" | fromYaml }}
{{- $scoped := printf `${1}{namespace=%q,job="%s-members",${2}}` .Release.Namespace $name }}
{{- range $alerts.groups }}{{ range .rules }}
{{- $_ := set . "expr" (regexReplaceAll `\b((?:rondel|process)_\w+)(?:\{([^}]*)\})?` .expr $scoped) }}
{{- $_ := set . "labels" (merge (dict "namespace" $.Release.Namespace "release" $.Release.Name) (.labels | default dict)) }}
{{- end }}{{ end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  {{- include "rondel.metadata" . | nindent 2 }}
    {{- with .Values.prometheusRule.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec: {{- toYaml $alerts | nindent 2 }}
{{- end }}
