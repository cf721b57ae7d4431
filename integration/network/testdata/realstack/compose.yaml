# proxy -> app over a virtual IP, and two databases with clients on other nodes.
x-nginx: &nginx
  image: lab/nginx:debian
  command: [sh, -c, 'sed "s/VERSION/${VERSION}/" /nginx.conf >/run/nginx.conf && exec nginx -c /run/nginx.conf']
  stop_signal: SIGQUIT
  healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1/health"], interval: 4s, start_period: 2m}
  networks: [front]
  deploy:
    replicas: 2 # fewer than nodes, so that one node has to forward
    update_config: {order: start-first, monitor: 1s}

services:
  proxy:
    <<: *nginx
    configs: [{source: proxy, target: /nginx.conf}]
    ports: ["8080:80"]
    depends_on: {app: {condition: service_healthy}}
  app:
    <<: *nginx
    configs: [{source: app, target: /nginx.conf}]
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
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres], interval: 4s, start_period: 2m}
    secrets: [password]
    volumes: ["db:/data"]
    networks: [back]
    deploy: {placement: {constraints: [node.hostname == h2]}}
  cache:
    image: lab/redis:debian
    command: [redis-server, --protected-mode, "no", --dir, /data, --appendonly, "yes"]
    healthcheck: {test: [CMD, redis-cli, ping], interval: 4s, start_period: 2m}
    volumes: ["cache:/data"]
    networks: [back]
    deploy: {placement: {constraints: [node.hostname == h3]}}
  db-client:
    image: lab/postgres:debian
    command: [sleep, 1d]
    stop_signal: SIGKILL
    secrets: [password]
    networks: [front, back]
    deploy: {placement: {constraints: [node.hostname == h3]}}
  cache-client:
    image: lab/redis:debian
    command: [sleep, 1d]
    stop_signal: SIGKILL
    networks: [back]
    deploy: {placement: {constraints: [node.hostname == h1]}}

networks:
  front: {}
  back: {internal: true, driver_opts: {encrypted: ""}}
volumes: {db: {}, cache: {}}
secrets:
  password: {environment: PASSWORD}
configs:
  proxy: {file: proxy.conf}
  app: {file: app.conf}
