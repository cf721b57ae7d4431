{{- include "postgres-ha.completeValues" . -}}
{{- $name := .Chart.Name -}}
{{- if or .Values.archive.url .Values.archive.volume }}
{{- $deployed := include "postgres-ha.deployed" . | fromJson }}
services:
  {{- if .Values.archive.write }}
  # A failed run is a problem, which must be reported before fast writes make a server drop WAL.
  {{ $name }}-archive:
    {{- include "postgres-ha.container" . | nindent 4 }}
    command: [postgres-ha, check-archive]
    environment: {PEERS: {{ $name }}-peers}
    deploy:
      mode: replicated-job
      x-schedule: "@every 30s"
      x-job: {deadline: 2m}
      placement:
        constraints: {{ toJson (.Values.constraints | default list) }}
  {{- end }}

  {{- /* An archive that is down must not block other upgrades. */}}
  {{- $isChanged := ne (include "postgres-ha.archive" . | fromJson | toJson) (toJson $deployed.archive) }}
  {{- if $isChanged }}
  {{ $name }}-check-settings:
    {{- include "postgres-ha.container" . | nindent 4 }}
    command: [postgres-ha, check-settings{{ if .Release.IsInstall }}, --install{{ end }}]
    environment: {PGBACKREST_IO_TIMEOUT: "5"}
    secrets:
      {{- include "postgres-ha.archiveSecrets" . | indent 6 }}
    {{- if .Values.archive.volume }}
    volumes: ["{{ $name }}-archive:/archive"]
    {{- end }}
    x-hook: [pre-install, pre-upgrade]
    deploy:
      placement:
        constraints: {{ toJson (.Values.constraints | default list) }}
  {{- end }}

  {{- if .Values.restore.time }}
  {{ $name }}-restore:
    {{- include "postgres-ha.container" . | nindent 4 }}
    command: [postgres-ha, report-restore]
    environment: {PEERS: {{ $name }}-peers}
    labels: {helm.sh/hook-output-log-policy: hook-succeeded}
    x-hook: post-install
  {{- end }}
  {{- if not (or .Values.archive.write $isChanged .Values.restore.time) }}
  {}
  {{- end }}
{{- end }}
