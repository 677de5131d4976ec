# The starting point of the guide "Replace nginx and Redis in a Compose file".
name: shop

services:
  app:
    image: shop
    deploy:
      replicas: 3
    environment:
      REDIS_URL: redis://:${REDIS_PASSWORD}@redis:6379
      SESSION_SECRET: ${SESSION_SECRET}

  nginx:
    image: nginx:1
    depends_on: [app]
    ports: ["127.0.0.1:8080:80"]
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]

  redis:
    image: redis:7
    command: redis-server --requirepass ${REDIS_PASSWORD}
