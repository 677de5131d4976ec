{{/* Kubernetes derives labels from a StatefulSet's name, which leaves it 52 characters. */}}
{{- define "rondel.name" -}}
{{ contains "rondel" .Release.Name | ternary .Release.Name (print .Release.Name "-rondel") | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "rondel.image" -}}
{{- if not (kindIs "string" (.Values.image.tag | default "")) }}
{{- fail "image.tag must be a string, or YAML changes its digits: put it in quotes, or use --set-string" }}
{{- end -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "rondel.selector" -}}
app.kubernetes.io/name: rondel
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "rondel.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "rondel.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
  helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}
