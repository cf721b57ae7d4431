services:
  web:
    image: web:1
    environment: {PASSWORD: hunter2}
    secrets: [key]
    deploy:
      replicas: 2
      update_config: {monitor: 1s}
  db:
    image: web:1
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 1s}}
volumes:
  data:
secrets:
  key: {file: stack.yaml}
