services:
  web:
    image: {{ .Values.image }}
    command: {{ toStrings .Values.command | toJson }}
{{- if .Values.token }}
    secrets: [token]
{{- end }}
    environment:
      VERSION: {{ quote .Values.version }}
    deploy:
      replicas: {{ .Values.replicas }}
      update_config: {parallelism: 0, monitor: {{ .Values.monitor }}}
{{- if .Values.store }}
  store:
    image: {{ .Values.image }}
    volumes: ["data:/data"]
    deploy:
      update_config: {monitor: 1s}
{{- end }}
{{- range $name, $hook := .Values.hooks }}
  {{ $name }}:
    image: {{ $.Values.image }}
    command: {{ toStrings $hook.command | toJson }}
    labels:
      hook: {{ $name }}
    x-hook:
      events: {{ toJson $hook.events }}
{{- end }}
{{- if .Values.store }}
volumes:
  data: {}
{{- end }}
{{- with .Values.token }}
secrets:
  token: {content: {{ quote . }}}
{{- end }}
