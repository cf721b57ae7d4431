name: notes

x-app: &app
  build: .
  image: notes-app
  working_dir: /app
  environment: {DJANGO_SETTINGS_MODULE: notes.settings}
  secrets: [password]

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
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres], interval: 4s, start_period: 2m}
    secrets: [password]
    volumes: [db:/data]
  migrate:
    <<: *app
    command: [python3, -m, django, migrate, --skip-checks]
    depends_on:
      db: {condition: service_healthy}
  web:
    <<: *app
    command: [python3, -m, gunicorn, notes.wsgi]
    volumes: [./gunicorn.conf.py:/app/gunicorn.conf.py:ro]
    ports: ["8080:8080"]
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1:8080/"], interval: 4s, start_period: 2m}
    depends_on:
      migrate: {condition: service_completed_successfully}
    deploy:
      replicas: 2
      update_config: {order: start-first}

volumes:
  db:
secrets:
  password: {environment: PASSWORD}
