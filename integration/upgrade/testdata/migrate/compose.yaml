# A stack for Docker Swarm. The database accepts only the password in its secret.
# Downtime is measured on host-mode ports, because Swarm's routing mesh needs IPVS.
version: "3.8"
services:
  db:
    image: lab/postgres:debian
    user: nobody
    environment: {PGDATA: /data/pg}
    command:
      - sh
      - -ec
      - |
        if [ ! -d /data/pg ]; then
          initdb --no-sync -U postgres --pwfile /run/secrets/password
          echo 'host all all all scram-sha-256' >>/data/pg/pg_hba.conf
        fi
        exec postgres -h '*' -k /tmp
    stop_signal: SIGINT
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres], interval: 2s, start_period: 2m}
    ports: [{target: 5432, published: 5432, mode: host}]
    secrets: [password]
    volumes: ["data:/data"]
    networks: [back]
    deploy:
      labels: {shoal.public-ports: "5432"}
      placement: {constraints: [node.labels.disk == ssd]}
  web:
    image: web:1
    ports: [{target: 8080, published: 8080, mode: host}]
    configs: [{source: banner, target: /banner}]
    networks: [default, back]
    deploy: {mode: global}
  api:
    image: web:1
    ports: ["8081:8080"]
    deploy: {replicas: 2}
networks:
  back:
    ipam: {config: [{subnet: 10.0.77.0/24}]}
volumes: {data: {}}
secrets: {password: {file: password.txt}}
configs: {banner: {file: banner.txt}}
