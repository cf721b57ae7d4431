services:
  web:
    image: {{ .Values.image | quote }}
    configs:
      - source: index
        target: /usr/share/nginx/html/index.html
    {{- with .Values.port }}
    ports: ["{{ . }}:80"]
    {{- end }}
    healthcheck:
      test: [CMD, curl, -fsS, "http://127.0.0.1/"]
      interval: 5s
    deploy:
      replicas: {{ .Values.replicas }}
      update_config: {order: start-first}

configs:
  index:
    content: {{ .Values.message | quote }}
