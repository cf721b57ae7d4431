# Every key that is honoured: a test takes each of them out, and looks for what changes.
name: full
version: "3.8"
include:
  - path: [parts/included.yaml]
    project_directory: parts
    env_file: [parts/included.env]
services:
  web:
    image: web:1
    entrypoint: [/bin/web]
    command: [serve]
    environment: {COLOUR: red}
    env_file: [{path: parts/web.env, format: raw, required: true}]
    labels: {tier: front}
    label_file: [parts/web.labels]
    hostname: web
    user: "1000:1000"
    working_dir: /srv
    tty: true
    stdin_open: true
    read_only: true
    init: true
    stop_signal: SIGQUIT
    stop_grace_period: 20s
    sysctls: {net.core.somaxconn: 1024}
    cap_add: [NET_ADMIN]
    cap_drop: [MKNOD]
    oom_score_adj: -100
    group_add: [audio]
    dns: [1.1.1.1]
    dns_search: [example.com]
    dns_opt: [ndots:2]
    extra_hosts: {legacy: 192.0.2.1}
    annotations: {a.b: c}
    blkio_config:
      weight: 300
      weight_device: [{path: /dev/sda, weight: 400}]
      device_read_bps: [{path: /dev/sda, rate: 12mb}]
      device_read_iops: [{path: /dev/sda, rate: 120}]
      device_write_bps: [{path: /dev/sda, rate: 1024k}]
      device_write_iops: [{path: /dev/sda, rate: 30}]
    cgroup: host
    cgroup_parent: web.slice
    cpu_period: 100000
    cpu_quota: 50000
    cpu_rt_period: 1000000
    cpu_rt_runtime: 950000
    cpu_shares: 512
    cpuset: "0"
    device_cgroup_rules: ["c 1:3 rwm"]
    devices: [{source: /dev/null, target: /dev/nothing, permissions: r}, "vendor.com/class=name"]
    domainname: example.com
    gpus: [{driver: nvidia, count: 1, capabilities: [utility], options: {virtualization: "false"}}, {driver: nvidia, device_ids: ["0"]}]
    mem_reservation: 32m
    mem_swappiness: 10
    memswap_limit: 1g
    oom_kill_disable: true
    platform: linux/amd64
    privileged: true
    runtime: runc
    security_opt: ["label:disable"]
    shm_size: 64m
    storage_opt: {size: 1G}
    tmpfs: ["/run:size=1m"]
    ipc: host
    pid: host
    uts: host
    userns_mode: host
    expose: ["8080"]
    pull_policy: always
    healthcheck: {test: [CMD, /bin/check], interval: 10s, timeout: 5s, retries: 3, start_period: 30s, start_interval: 1s}
    logging: {driver: json-file, options: {max-size: 1m}}
    ulimits: {nofile: {soft: 1024, hard: 2048}}
    post_start: [{command: [/bin/echo, up], user: root, privileged: true, working_dir: /tmp, environment: {A: b}}]
    pre_stop: [{command: [/bin/echo, down], user: root, privileged: true, working_dir: /tmp, environment: {A: b}}]
    networks: {front: {aliases: [www], use_service_name_alias: false}}
    ports: [{name: http, target: 8080, published: 80, protocol: tcp, mode: ingress, host_ip: 0.0.0.0}]
    volumes:
      - {type: volume, source: data, target: /data, read_only: true, consistency: cached, volume: {nocopy: true, subpath: a, labels: {x: y}}}
      - {type: bind, source: /etc, target: /host, bind: {propagation: rslave, recursive: disabled, create_host_path: true}}
      - {type: tmpfs, target: /scratch, tmpfs: {size: 1m, mode: 01777}}
    secrets: [{source: token, target: t, uid: "1", gid: "2", mode: 0400}]
    configs: [{source: site, target: /etc/site, uid: "1", gid: "2", mode: 0440}]
    depends_on:
      db: {condition: service_healthy, required: false, restart: true}
    deploy:
      replicas: 3
      labels: {a: b}
      endpoint_mode: vip
      update_config: {parallelism: 2, delay: 5s, failure_action: rollback, monitor: 10s, max_failure_ratio: 0.2, order: start-first}
      rollback_config: {parallelism: 3, delay: 6s, failure_action: continue, monitor: 11s, max_failure_ratio: 0.3, order: start-first}
      restart_policy: {condition: on-failure, delay: 2s, max_attempts: 4, window: 1m}
      placement: {constraints: [node.role == worker], preferences: [{spread: node.labels.zone}], max_replicas_per_node: 1}
      resources:
        limits: {cpus: "1.5", memory: 512M, pids: 50}
        reservations:
          cpus: "0.25"
          memory: 64M
          generic_resources: [{discrete_resource_spec: {kind: SSD, value: 2}}]
          devices: [{driver: nvidia, count: 1, capabilities: [gpu], options: {a: b}}, {driver: nvidia, device_ids: ["1"], capabilities: [gpu]}]
    x-shoal: {rebalance: "off"}
  db:
    extends: {file: parts/base.yaml, service: base}
    scale: 2
    cpus: 0.5
    mem_limit: 128m
    pids_limit: 10
    restart: on-failure:3
    isolation: default
    networks: [front]
  linker: {image: "web:1", links: ["web:site"], networks: [front]}
  fixed:
    image: web:1
    networks: {front: {ipv4_address: 10.99.0.53, ipv6_address: "fd99::53"}}
    ports: ["127.0.0.1:5353:53/udp", "[::1]:5353:53/udp", "8000-8001:80"]
  off: {image: "web:1", profiles: [never]}
  local: {image: "web:1", network_mode: bridge, mac_address: "02:42:ac:11:00:07"}
  prepared:
    image: web:1
    pre_start: [{command: [/bin/echo, first], per_replica: true}]
  quiet: {image: "web:1", healthcheck: {disable: true}, deploy: {mode: global}, networks: [old, outside], configs: [old], secrets: [old], volumes: ["old:/old", "outside:/outside"]}
  built:
    build:
      context: parts
      dockerfile: Dockerfile.web
      args: {VERSION: "1"}
      labels: {a: b}
      target: final
      network: host
      shm_size: 1m
      extra_hosts: ["a=192.0.2.2"]
      ulimits: {nofile: {soft: 1, hard: 2}}
      cache_from: [web:1]
      tags: [web:2]
      secrets: [{source: only_built, target: npm}]
      pull: true
      no_cache: true
      platforms: [linux/arm64]
      isolation: default
  inline: {build: {dockerfile_inline: FROM scratch}}
jobs:
  nightly:
    image: web:1
    triggers:
      schedule: [{cron: "0 3 * * *", timezone: Europe/Berlin, concurrency: queue, missed_fires: skip}]
  reindex:
    image: web:1
    triggers: {manual: true}
networks:
  front:
    name: front
    driver: overlay
    driver_opts: {com.docker.network.driver.mtu: "1400"}
    attachable: true
    internal: true
    labels: {a: b}
    enable_ipv4: true
    enable_ipv6: true
    ipam: {driver: default, config: [{subnet: 10.99.0.0/24, ip_range: 10.99.0.128/25, gateway: 10.99.0.1, aux_addresses: {router: 10.99.0.2}}, {subnet: "fd99::/64"}]}
  old: {external: {name: older}}
  outside: {external: true}
volumes:
  data: {name: data, driver: local, driver_opts: {type: none}, labels: {a: b}}
  old: {external: {name: older}}
  outside: {external: true}
secrets:
  token: {name: token, file: parts/web.env, labels: {a: b}, template_driver: golang}
  env: {environment: TOKEN}
  only_built: {environment: TOKEN}
  old: {external: {name: older}}
configs:
  site: {name: site, content: hello, labels: {a: b}, template_driver: golang}
  file: {file: parts/web.env}
  env: {environment: TOKEN}
  old: {external: {name: older}}
