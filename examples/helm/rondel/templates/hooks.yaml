{{- $name := include "rondel.name" . }}
{{- if .Values.checkBeforeUpgrade }}
---
{{ include "rondel.job" (dict "root" . "name" "check" "hook" "pre-upgrade" "service" (print $name "-members")) }}
{{- end }}
{{- /*
A StatefulSet replaces a pod only when the one before is ready, and no agent is ready without the others. So it cannot repair
pods that all fail to start. Then this hook takes its name: Helm deletes the StatefulSet for it, and creates it again with all
pods at once. The volumes stay. With `autoscaled`, the new one would have lost its size.
*/}}
{{- $hasPods := false }}
{{- $running := false }}
{{- range until (dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) | int) }}
{{- with lookup "v1" "Pod" $.Release.Namespace (print $name "-" .) }}
{{- $hasPods = true }}
{{- range .status.containerStatuses }}{{ if and (eq .name "rondel") .state.running }}{{ $running = true }}{{ end }}{{ end }}
{{- end }}
{{- end }}
{{- if and $hasPods (not $running) (not .Values.autoscaled) }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "rondel.metadata" . | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "1" # after the check
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  replicas: 0
  serviceName: {{ $name }}-members
  selector:
    matchLabels: {{- include "rondel.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "rondel.selector" . | nindent 8 }}
    spec:
      securityContext:
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: rondel
          image: {{ include "rondel.image" . | quote }}
          securityContext: {{- include "rondel.securityContext" . | nindent 12 }}
{{- end }}
{{- if ne (include "rondel.replicas" .) "0" }}
---
{{ include "rondel.job" (dict "root" . "name" "settings" "hook" "post-upgrade" "service" (print $name "-" (include "rondel.checksum" .))) }}
{{- end }}
