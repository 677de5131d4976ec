{{- $name := include "rondel.name" . }}
{{- if not (.Values.serviceAccount).name }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  {{- include "rondel.metadata" . | nindent 2 }}
  annotations: {{ (.Values.serviceAccount).annotations | default dict | toJson }}
{{- end }}
{{- if dig "create" true (.Values.rbac | default dict) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  {{- include "rondel.metadata" . | nindent 2 }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ quote $name }}], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  {{- include "rondel.metadata" . | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "rondel.account" . | quote }}, namespace: {{ quote .Release.Namespace }} }
{{- if include "rondel.readsNodes" . }}
{{- $global := print .Release.Namespace ":" $name | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $global }}
  labels: {{- include "rondel.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [nodes], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $global }}
  labels: {{- include "rondel.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $global }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "rondel.account" . | quote }}, namespace: {{ quote .Release.Namespace }} }
{{- end }}
{{- end }}
