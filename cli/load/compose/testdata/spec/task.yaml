services:
  db:
    image: db:1
    user: "999"
    environment: {MODE: serve, ZONE: a}
    volumes: ["data:/data"]
    depends_on: [cache]
    x-probes:
      readiness: {http: {port: 8080, path: /ready, headers: {Host: db}}, period: 1s}
      liveness: {grpc: {port: 9000}, failure_threshold: 5}
    x-environment:
      DSN: app:$$(PASSWORD)@$$(IP)
      IP: {field: task.ip}
      PASSWORD: {secret: password}
    x-mounts:
      - {scratch: work, target: /work, memory: true, size: 64M}
      - {target: /etc/db, files: {db.conf: {config: settings, mode: 0440}}}
    x-fs-group: 999
    x-endpoints:
      sql: {ports: [{name: sql, port: 80, target: 8080}]}
      peers: {headless: true, publish_not_ready: true}
    pre_start:
      - {image: "migrate:1", command: migrate up}
      - {command: [prepare], user: "0", environment: {MODE: init}, per_replica: true}
    deploy:
      replicas: 3
      resources: {reservations: {memory: 64M}}
      x-identity: stable
      x-order: ordered
      x-disruption: {max_unavailable: 1}
      update_config: {x-partition: 1, x-retries: 2}
      placement:
        x-node-affinity: [{constraints: ["node.labels.disk in (ssd, nvme)"], weight: 50}]
        x-affinity: [{apart: self, scope: node.labels.zone}, {near: cache, weight: 10}]
        x-tolerate: ["dedicated=db:no-schedule"]
  exporter:
    image: exporter:1
    network_mode: service:db
    depends_on: [db]
    volumes: ["data:/db:ro"]
    secrets: [password]
    deploy: {resources: {reservations: {memory: 32M}, limits: {memory: 48M}}}
  cache: {image: "cache:1"}
  monitor: {image: "monitor:1", depends_on: [exporter]}
volumes:
  data:
secrets:
  password: {environment: TOKEN}
configs:
  settings: {content: "a = 1"}
