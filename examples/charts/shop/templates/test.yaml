services:
  test-database:
    x-hook: test
    {{- include "shop.psql" . | nindent 4 }}
    command:
      - sh
      - -ec
      - |
        {{- include "shop.connect" . | nindent 8 }}
        psql -Atc "SELECT count(*) || ' products' FROM products"
  {{- if .Values.redis.enabled }}
  test-cache:
    x-hook: test
    image: {{ .Values.redis.image | quote }}
    user: {{ .Values.redis.user | quote }}
    secrets: [redis-password]
    command:
      - sh
      - -ec
      - REDISCLI_AUTH="$(cat /run/secrets/redis-password)" redis-cli -h redis ping | grep PONG
  {{- end }}
