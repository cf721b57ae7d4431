# compose.yaml with the service under another name.
services:
  store:
    extends: {file: compose.yaml, service: db}
volumes: {data: {}}
