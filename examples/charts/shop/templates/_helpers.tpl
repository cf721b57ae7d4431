{{/* The keys of a hook that runs psql. Its script starts with "shop.connect". */}}
{{- define "shop.psql" -}}
image: {{ .Values.postgres.image | quote }}
user: {{ .Values.postgres.user | quote }}
environment:
  PGHOST: postgres
  PGUSER: postgres
  PGDATABASE: {{ .Values.postgres.database | quote }}
secrets: [postgres-password]
depends_on:
  postgres: {condition: service_healthy}
{{- end }}

{{- define "shop.connect" -}}
export PGPASSWORD="$(cat /run/secrets/postgres-password)"
until pg_isready -q; do sleep 1; done
{{- end }}
