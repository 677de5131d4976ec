{{- $name := include "rondel.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "rondel.metadata" . | nindent 2 }}
spec:
  serviceName: {{ $name }}-members
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel # no agent is ready before the cluster forms; updates still go one by one
  selector:
    matchLabels: {{- include "rondel.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "rondel.selector" . | nindent 8 }}
      annotations: {{- merge (dict "checksum/config" (sha256sum .Values.config)) .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # the agent would take RONDEL_SERVICE_HOST and the like for options
      terminationGracePeriodSeconds: 180
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: rondel
          image: {{ include "rondel.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [agent, -config-dir=/etc/rondel.d]
          env:
            - name: RONDEL_NODE_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: RONDEL_ADVERTISE
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: RONDEL_SECRET
              valueFrom: { secretKeyRef: { name: {{ .Values.existingSecret | default $name | quote }}, key: secret } }
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - { name: http, containerPort: 8780 }
            - { name: gossip, containerPort: 8701 }
            - { name: gossip-udp, containerPort: 8701, protocol: UDP }
            - { name: rpc, containerPort: 8702 }
            - { name: telemetry, containerPort: 9100 }
          # Only readiness depends on the cluster: a restart does not help an agent that waits for others.
          startupProbe:
            httpGet: { path: /metrics, port: telemetry }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /metrics, port: telemetry }
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod is ready only once the application has passed its checks, so a broken release stops at the first pod.
          readinessProbe:
            httpGet: { path: "/health?instances", port: telemetry }
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            # The agent serves until the Service has dropped it and the last replaced pod has its sessions back.
            preStop:
              exec:
                command: [sh, -c, "sleep 5; timeout 60 rondel health -wait"]
          resources: {{ toJson .Values.resources }}
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/rondel }
            - { name: config, mountPath: /etc/rondel.d, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      # As sidecars, the application's containers stop after the agent has finished their requests.
      initContainers:
        {{- range .Values.containers }}
        - {{- tpl (merge (dict "restartPolicy" "Always") . | toYaml) $ | nindent 10 }}
        {{- else }} []{{ end }}
      volumes:
        - { name: config, configMap: { name: {{ $name }} } }
        - { name: tmp, emptyDir: {} }
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity:
        {{- with .Values.affinity }}{{ toYaml . | nindent 8 }}{{ else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "rondel.selector" . | nindent 20 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.storage.size }} }
