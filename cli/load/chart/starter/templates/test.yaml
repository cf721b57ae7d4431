services:
  test:
    x-hook: test
    image: {{ .Values.image | quote }}
    command: [curl, -fsS, --retry, "3", "http://web/"]
