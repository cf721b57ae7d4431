services:
  web:
    image: web:1
    environment: {PASSWORD: hunter2}
    secrets: [key]
    deploy:
      replicas: 2
  db:
    image: web:1
    volumes: ["data:/data"]
volumes:
  data:
secrets:
  key: {file: stack.yaml}
