services:
  db:
    image: postgres:17
    volumes:
      - data:/var/lib/postgresql/data
      - default:/default
      - cache:/cache
      - media:/media
      - numbered:/numbered
      - {type: cluster, source: docker, target: /docker}
      - {type: cluster, source: "group:pool", target: /pool}
volumes:
  data:
    labels: {tier: db}
    x-claim:
      size: 20G
      class: fast
      access: rwop
      per: replica
      owner: 999:999
      on_node_loss: wait
      on_scale_down: delete
      on_delete: keep
      snapshots: {every: 6h, keep: "${KEEP:-8}", keep_daily: 7}
      standby: {every: 1m, node: h2}
      quiesce: {pre: psql -c CHECKPOINT, post: [touch, /tmp/done], timeout: 10s, pause_timeout: 2m}
  default:
    x-claim:
    x-quiesce: {pre: sync, pause: true}
  cache:
    x-volume: {on_node_loss: empty, shareable: true}
  media:
    external: true
    x-volume: {shareable: true}
  numbered:
    external: true
    name: "disk{{.Task.Slot}}"
  unused:
    external: true
  docker:
    driver: nas
    x-cluster-spec:
      group: pool
      access_mode: {scope: multi, sharing: onewriter, mount_volume: {}}
      capacity_range: {required_bytes: 1G, limit_bytes: 2G}
      availability: active
