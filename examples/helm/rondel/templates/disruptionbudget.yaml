apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "rondel.name" . }}
  {{- include "rondel.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "rondel.selector" . | nindent 6 }}
