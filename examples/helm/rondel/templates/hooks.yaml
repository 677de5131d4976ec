{{- $name := include "rondel.name" . }}
{{- if .Values.checkBeforeUpgrade }}
---
{{ include "rondel.job" (dict "root" . "name" "check" "hook" "pre-upgrade" "service" (print $name "-members")) }}
{{- end }}
{{- if ne (include "rondel.replicas" .) "0" }}
---
{{ include "rondel.job" (dict "root" . "name" "settings" "hook" "post-upgrade" "service" (print $name "-" (include "rondel.checksum" .))) }}
{{- end }}
