{{- include "postgres-ha.completeValues" . -}}
{{- $name := .Chart.Name -}}
services:
  # Each backup or snapshot of its volume first runs the hook, which writes a new dump. Restores run here too.
  {{ $name }}-backup:
    {{- include "postgres-ha.container" . | nindent 4 }}
    command: [postgres-ha, idle]
    shm_size: 256M
    environment:
      PGHOST: {{ $name }}
      PGPASSFILE: /run/postgresql/pgpass
      PEERS: {{ $name }}-peers
      PRELOAD: {{ get (.Values.parameters | default dict) "shared_preload_libraries" | quote }}
    secrets:
      - {source: {{ $name }}-superuser-password, target: superuser-password}
      {{- include "postgres-ha.archiveSecrets" . | indent 6 }}
    volumes:
      - {{ $name }}-backup:/backup
      {{- if .Values.archive.volume }}
      - {{ $name }}-archive:/archive
      {{- end }}
    depends_on: { {{- $name }}-server: {condition: service_healthy}}
    x-probes:
      startup: {exec: [sh, -c, "test -e $PGPASSFILE && pg_isready"], period: 1s, timeout: 10s, failure_threshold: 3600}
    deploy:
      placement:
        constraints: {{ toJson (.Values.constraints | default list) }}

volumes:
  {{ $name }}-backup:
    {{- if and (or .Values.archive.url .Values.archive.volume) (not .Values.backup.repository) }}
    labels: {shoal.volume.backup: "false"}
    {{- end }}
    x-claim:
      {{- range $key, $value := .Values.backup.storage }}
      {{ $key }}: {{ $value | quote }}
      {{- end }}
      owner: "5432:5432"
      # An empty volume would begin a new series, and no retention would remove the earlier backups.
      on_node_loss: wait
      quiesce: {pre: [postgres-ha, dump], post: [postgres-ha, discard], timeout: 1h}
      {{- with .Values.backup }}
      {{- if .repository }}
      backup:
        to: {{ .repository | quote }}
        schedule: {{ .schedule | quote }}
        keep: {{ .keep }}
        verify_command: [postgres-ha, verify]
      {{- else if not (or $.Values.archive.url $.Values.archive.volume) }}
      snapshots: {every: 24h, keep: {{ .keep }}}
      {{- end }}
      {{- end }}
