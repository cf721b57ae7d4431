# Version 2 converts the data, and fails before it is healthy.
services:
  db:
    image: ${IMAGE}
    command: [sh, -ec, 'echo -n "${VERSION};" >>/data/format; test ${VERSION} = 1; exec redis-server --dir /data']
    volumes: ["data:/data"]
    healthcheck: {test: [CMD, redis-cli, ping], interval: 500ms}
    deploy: {update_config: {monitor: 1s}}
volumes:
  data:
