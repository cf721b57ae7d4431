{{- $name := .Chart.Name -}}
services:
  # Each backup or snapshot of its volume first runs the hook, which writes a new dump.
  {{ $name }}-backup:
    image: {{ .Values.image | quote }}
    command: [sleep, infinity]
    init: true
    environment:
      PGHOST: {{ $name }}
      PGPASSFILE: /run/secrets/pgpass
    secrets: [{source: {{ $name }}-pgpass, target: pgpass, uid: "5432", mode: 0400}]
    volumes: ["{{ $name }}-backup:/backup"]
    networks: [{{ $name }}-cluster]
    x-probes:
      startup: {exec: [pg_isready], period: 1s, timeout: 10s, failure_threshold: 3600}
    deploy:
      placement:
        constraints: {{ toJson (.Values.constraints | default list) }}

volumes:
  {{ $name }}-backup:
    x-claim:
      {{- range $key, $value := .Values.backup.storage }}
      {{ $key }}: {{ $value | quote }}
      {{- end }}
      owner: "5432:5432"
      # An empty volume would begin a new series, and no retention would remove the earlier backups.
      on_node_loss: wait
      quiesce: {pre: [postgres-ha, dump], timeout: 1h}
      {{- with .Values.backup }}
      {{- if .repository }}
      backup:
        to: {{ .repository | quote }}
        schedule: {{ .schedule | quote }}
        keep: {{ .keep }}
        verify_command: [postgres-ha, verify]
      {{- else }}
      snapshots: {every: 24h, keep: {{ .keep }}}
      {{- end }}
      {{- end }}
