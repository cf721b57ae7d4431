# A product catalog. Copy .env.example to .env, fill it in, and run `shoal deploy shop`.
x-app: &app
  build: .
  env_file: ${ENV_FILE:-.env}
  secrets: [db_password]
  depends_on:
    migrate: {condition: service_completed_successfully}

services:
  web:
    <<: *app
    volumes: ["uploads:/uploads"]
    x-route: ${DOMAIN:?set it in .env}:8000

  worker:
    <<: *app
    command: [python, worker.py]
    volumes: ["uploads:/uploads"]
    stop_grace_period: 2m # it finishes its current job

  migrate:
    <<: *app
    command: [python, migrate.py]
    depends_on:
      db: {condition: service_healthy}

  report:
    <<: *app
    command: [python, report.py]
    x-schedule: "0 3 * * *"

  db:
    image: postgres:17
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres]
      interval: 5s
      retries: 10

volumes:
  data:
  uploads:

secrets:
  db_password: {x-generate: true, environment: DB_PASSWORD}
