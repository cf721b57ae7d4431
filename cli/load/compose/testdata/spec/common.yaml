version: "3.8"
name: shop
x-env: &env
  LOG: info
  LEVEL: ${LEVEL:-two}
services:
  web:
    image: web:1
    environment:
      <<: *env
      GREETING: "x"
      UNSET:
    ports:
      - "8080:80"
      - target: 443
        published: 8443
    volumes:
      - data:/data
      - ./conf:/conf:ro
    depends_on:
      db: {condition: service_healthy}
    deploy:
      replicas: 2
      resources: {limits: {cpus: "0.1", memory: 64M}}
      labels: {a: b}
    secrets: [pw]
    configs:
      - source: c
        target: /etc/c
        mode: 0440
    extra_hosts: ["a:1.2.3.4", "b=::1"]
    container_name: weeb
    x-shoal: {rebalance: auto}
  db:
    image: db:${TAG}
    networks: [back]
    restart: always
    healthcheck: {test: "true", interval: 5s}
  adm:
    image: adm
    profiles: [debug]
    provider: {type: x}
networks: {back: {driver: bridge}}
volumes: {data: {}}
secrets: {pw: {environment: TOKEN}}
configs: {c: {content: "hello $${X} ${A:-b}"}}
