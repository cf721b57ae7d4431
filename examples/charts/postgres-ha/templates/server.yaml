{{- include "postgres-ha.completeValues" . -}}
{{- $name := .Chart.Name -}}
services:
  {{ $name }}-server:
    {{- include "postgres-ha.container" . | nindent 4 }}
    command: [postgres-ha, serve]
    shm_size: 256M
    environment:
      PEERS: {{ $name }}-peers
      DATABASE: {{ .Values.database | quote }}
      USERNAME: {{ .Values.username | quote }}
      PARAMETERS: {{ toJson (.Values.parameters | default dict) | quote }}
      SLOTS: {{ toJson (.Values.slots | default list) | quote }}
    secrets:
      - {source: {{ $name }}-password, target: password}
      {{- range list "superuser" "replication" "api" }}
      - {source: {{ $name }}-{{ . }}-password, target: {{ . }}-password}
      {{- end }}
      {{- include "postgres-ha.archiveSecrets" . | indent 6 }}
    volumes:
      - {{ $name }}-data:/data
      {{- if .Values.archive.volume }}
      - {{ $name }}-archive:/archive
      {{- end }}
    x-endpoints:
      {{ $name }}-peers: {headless: true, publish_not_ready: true}
    x-probes:
      readiness: {http: {port: 8009, path: /ready}, period: 2s, timeout: 5s}
    # The primary writes a checkpoint, and hands over before it stops.
    stop_grace_period: 5m
    deploy:
      replicas: {{ .Values.replicas }}
      x-identity: stable
      x-disruption: {max_unavailable: 1}
      resources: {{ toJson (.Values.resources | default dict) }}
      placement:
        constraints: {{ toJson (.Values.constraints | default list) }}
        x-affinity: [{apart: self}]

  {{- if eq (int .Values.replicas) 1 }}
  # A wrong parameter would otherwise stop the only server.
  {{ $name }}-check-parameters:
    image: {{ .Values.image | quote }}
    command: [postgres-ha, check-parameters]
    environment:
      PARAMETERS: {{ toJson (.Values.parameters | default dict) | quote }}
    x-hook: pre-upgrade
    deploy:
      placement:
        constraints: {{ toJson (.Values.constraints | default list) }}
  {{- end }}

networks:
  {{ $name }}-cluster: {}

volumes:
  {{ $name }}-data:
    {{- if or .Values.archive.url .Values.archive.volume }}
    # After a rebuild, empty servers restore the end of the archive, which is newer than any backup of their volumes.
    labels: {shoal.volume.backup: "false"}
    {{- end }}
    x-claim:
      {{- range $key, $value := .Values.storage }}
      {{ $key }}: {{ $value | quote }}
      {{- end }}
      per: replica
      access: single-writer
      owner: "5432:5432"
      on_node_loss: wait
      # A longer pause of the primary would cause a failover.
      quiesce: {pause_timeout: 8s}
