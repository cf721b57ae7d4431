services:
  {{ .Chart.Name }}:
    image: {{ .Values.image | quote }}
    user: {{ .Values.user | quote }}
    # The password is read from standard input, so that it is not in the process list.
    command:
      - sh
      - -ec
      - |
        exec redis-server - <<EOF
        dir /data
        appendonly yes
        requirepass "$(sed 's/[\\"]/\\&/g' /run/secrets/password)"
        EOF
    healthcheck:
      test: REDISCLI_AUTH="$(cat /run/secrets/password)" redis-cli ping | grep -q PONG
      interval: 2s
      start_period: 5m
    secrets:
      - source: {{ include "common.passwordKey" . }}
        target: password
    volumes:
      - {{ .Chart.Name }}-data:/data
    deploy:
      placement:
        constraints: {{ toJson .Values.constraints }}

volumes:
  {{ .Chart.Name }}-data:
    x-claim: {{ toJson .Values.storage }}

secrets:
  {{ include "common.passwordKey" . }}:
    content: {{ include "common.password" . | quote }}
