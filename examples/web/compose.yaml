# A service that scales with its CPU usage; `make demo` deploys it. The short windows
# are for the demo. The defaults suit production better.
services:
  web:
    image: web:1
    ports: ["${BURN_PORT:-8081}:8080"]
    healthcheck: # keeps requests away from a new task until it listens
      test: [CMD, /bin/web, check, "http://127.0.0.1:8080/healthz"]
      interval: 2s
    deploy:
      resources:
        reservations: {cpus: "0.15"}
      x-autoscale:
        cpu: 70%
        min: 1
        max: 3
        warmup: 2s
        down: {window: 4s}
