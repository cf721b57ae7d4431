# PostgreSQL on a plain named volume. Like the official image, it initializes an empty one.
services:
  db:
    image: lab/pgbench:debian
    user: nobody
    environment: {PGDATA: /data/pg, VERSION: "${VERSION:-1}"}
    command:
      - sh
      - -ec
      - |
        if [ ! -d /data/pg ]; then
          initdb --no-sync -U postgres
          echo 'host all all all trust' >>/data/pg/pg_hba.conf
        fi
        exec postgres -h '*' -k /tmp
    stop_signal: "${SIGNAL:-SIGINT}"
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres], interval: 2s, start_period: 2m}
    ports: ["0.0.0.0:5432:5432"]
    volumes: ["data:/data"]
    deploy:
      update_config: {order: "${ORDER:-stop-first}", monitor: 1s}
      restart_policy: {delay: 1s}
      placement: {constraints: [node.hostname != h1]}
volumes: {data: {}}
