# The starting point of the guide "Kubernetes": an application and its Redis.
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop }
spec:
  replicas: 2
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      containers:
        - name: shop
          image: registry.example.com/shop:v1
          env:
            - { name: REDIS_URL, value: "redis://redis:6379" }
            - { name: SESSION_SECRET, valueFrom: { secretKeyRef: { name: shop, key: secret } } }
          readinessProbe: { httpGet: { path: /health, port: 3000 }, periodSeconds: 2 }
---
apiVersion: v1
kind: Service
metadata: { name: shop }
spec:
  selector: { app: shop }
  ports: [{ port: 80, targetPort: 3000 }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: redis }
spec:
  selector: { matchLabels: { app: redis } }
  template:
    metadata: { labels: { app: redis } }
    spec:
      containers:
        - { name: redis, image: "redis:7", args: [redis-server, --protected-mode, "no"] }
---
apiVersion: v1
kind: Service
metadata: { name: redis }
spec:
  selector: { app: redis }
  ports: [{ port: 6379 }]
