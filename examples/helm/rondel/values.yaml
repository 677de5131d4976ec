# The image that you have built from the Dockerfile. The tag defaults to the chart's appVersion.
image:
  repository: localhost/rondel
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

replicas: 3

# An upgrade begins only if `rondel health` allows a restart. Kubernetes would go on while a pod is down.
checkBeforeUpgrade: true

# The agents' configuration in HCL: services, routes, sessions. A change replaces the pods one by one.
config: ""

# The application's containers, which run in each agent's pod. Their text is a template.
# They start before the agent, so a startupProbe of theirs must pass without it.
containers: []

# A Secret whose key "secret" has 32 random bytes as base64 text. Without one the chart creates it.
existingSecret: ""

service:
  type: ClusterIP
  # For LoadBalancer and NodePort. "Cluster" would replace each client's address by a node's, for allow and rate_limit too.
  externalTrafficPolicy: Local
  annotations: {}
  ports:
    - { name: http, port: 80, targetPort: 8780 }

storage:
  size: 2Gi
  className: ""

# These apply to the agent's container. Sessions may take a quarter of its memory limit.
resources:
  requests: { cpu: 100m, memory: 512Mi }
  limits: { memory: 512Mi }
env: []
volumeMounts: []

# These apply to the pod. Without an affinity, the pods prefer separate nodes.
volumes: []
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}

clusterDomain: cluster.local
