# A service whose updates start as a canary; `make demo` deploys it, and then a version
# that fails requests but passes its health check. The short times are for the demo.
services:
  web:
    image: web:1
    environment:
      FAIL_PERCENT: ${FAIL_PERCENT:-0}
    healthcheck:
      test: [CMD, /bin/web, check, "http://127.0.0.1:8080/healthz"]
      interval: 1s
    x-route: canary.localhost:8080,tls=off
    deploy:
      update_config:
        monitor: 1s
        x-canary: {steps: [10%, 50%], hold: 20s, max_errors: 1%}
