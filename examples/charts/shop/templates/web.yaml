services:
  web:
    image: {{ .Values.web.image | quote }}
    environment:
      DATABASE_URL: postgres://postgres@postgres/{{ .Values.postgres.database }}
      DATABASE_PASSWORD_FILE: /run/secrets/postgres-password
      {{- if .Values.redis.enabled }}
      REDIS_URL: redis://redis
      REDIS_PASSWORD_FILE: /run/secrets/redis-password
      {{- end }}
      {{- range $name, $value := .Values.web.env }}
      {{ quote $name }}: {{ quote $value }}
      {{- end }}
    secrets:
      - postgres-password
      {{- if .Values.redis.enabled }}
      - redis-password
      {{- end }}
    depends_on:
      postgres: {condition: service_healthy}
      {{- if .Values.redis.enabled }}
      redis: {condition: service_healthy}
      {{- end }}
    {{- with .Values.web.port }}
    ports: ["{{ . }}:8080"]
    {{- end }}
    healthcheck:
      test: [CMD, /bin/web, check, "http://127.0.0.1:8080/"]
      interval: 2s
    deploy:
      replicas: {{ .Values.web.replicas }}
      update_config: {order: start-first}
