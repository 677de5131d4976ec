{{- if .Values.checkBeforeUpgrade }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "rondel.name" . }}-check
  {{- include "rondel.metadata" . | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: check
          image: {{ include "rondel.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - sh
            - -c
            - |
              for attempt in $(seq 15); do
                timeout 2 wget -q -O /dev/null "http://$0:9100/health?restart" && exit
                sleep 2
              done
              echo "No pod may be restarted now: 'rondel health' in a pod says why. To upgrade all the same, add --no-hooks."
              exit 1
            - {{ include "rondel.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
          resources:
            requests: { cpu: 10m, memory: 16Mi }
            limits: { memory: 32Mi }
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
{{- end }}
