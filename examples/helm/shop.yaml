# Values that run the demo's shop beside each agent. Put your application in its place.
config: |
  service "shop" {
    port = 8080
    check { http = "/health" }
  }

containers:
  - name: shop
    image: '{{ include "rondel.image" . }}'
    args: [demo, shop, "127.0.0.1:8080", $(POD), $(POD), "http://127.0.0.1:8700"]
    env:
      - name: POD
        valueFrom: { fieldRef: { fieldPath: metadata.name } }
    securityContext:
      runAsNonRoot: true
      allowPrivilegeEscalation: false
      capabilities: { drop: [ALL] }
