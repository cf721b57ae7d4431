services:
  migrate:
    x-hook: [pre-install, pre-upgrade]
    {{- include "shop.psql" . | nindent 4 }}
    configs: [{source: migration, target: /migration.sql}]
    command:
      - sh
      - -ec
      - |
        {{- include "shop.connect" . | nindent 8 }}
        psql -v ON_ERROR_STOP=1 -f /migration.sql

{{- $sql := "" }}
{{- range $path, $_ := .Files.Glob "migrations/*.sql" }}
{{- $sql = print $sql ($.Files.Get $path) "\n" }}
{{- end }}

configs:
  migration:
    content: {{ print $sql (.Values.migration.sql | default "") | quote }}
