services:
  {{ .Chart.Name }}:
    image: {{ .Values.image | quote }}
    user: {{ .Values.user | quote }}
    environment:
      PGDATA: {{ printf "%s/pgdata" .Values.dataDir | quote }}
      DATABASE: {{ .Values.database | quote }}
    # The directory gets its final name last, so an interrupted first start is repeated.
    command:
      - sh
      - -ec
      - |
        if [ ! -d "$PGDATA" ]; then
          rm -rf "$PGDATA.new"
          initdb -D "$PGDATA.new" -U postgres -E UTF8 -A scram-sha-256 --pwfile /run/secrets/password
          echo 'host all all all scram-sha-256' >>"$PGDATA.new/pg_hba.conf"
          if [ "$DATABASE" != postgres ]; then
            echo "CREATE DATABASE \"$DATABASE\"" | postgres --single -D "$PGDATA.new" postgres
          fi
          mv "$PGDATA.new" "$PGDATA"
        fi
        exec postgres -h '*' -k /tmp
    stop_signal: SIGINT
    stop_grace_period: 1m
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres]
      interval: 2s
      start_period: 5m
    secrets:
      - source: {{ include "common.passwordKey" . }}
        target: password
    volumes:
      - {{ printf "%s-data:%s" .Chart.Name .Values.dataDir | quote }}
    deploy:
      placement:
        constraints: {{ toJson .Values.constraints }}

volumes:
  {{ .Chart.Name }}-data:
    x-claim: {{ toJson .Values.storage }}

secrets:
  {{ include "common.passwordKey" . }}:
    content: {{ include "common.password" . | quote }}
