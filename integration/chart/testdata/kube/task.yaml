services:
  app:
    build: {dockerfile_inline: "FROM lab/redis:debian\nRUN mkdir /seed && echo seeded >/seed/file"}
    command: [httpd, -f, -p, "8000", -h, /site]
    stop_grace_period: 1s
    volumes: ["data:/data"]
    x-mounts: [{scratch: site, target: /site}]
    x-environment: {TOKEN: {secret: token}}
    x-probes: {readiness: {tcp: {port: 8000}, period: 200ms}}
    pre_start:
      - command: [sh, -c, "echo once >>/data/log"]
      - {command: [sh, -c, "echo $$(cat /data/log) $$TOKEN >/site/index.html"], per_replica: true}
  client:
    image: hooks-app
    command: [sleep, 1d]
    stop_grace_period: 1s
    network_mode: service:app
    secrets: [token]
    volumes: ["./store/values.yaml:/values.yaml:ro", "seed:/seed"]
volumes:
  data:
  seed:
secrets:
  token: {file: ./store/Chart.yaml}
