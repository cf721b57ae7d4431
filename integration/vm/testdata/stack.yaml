# One service on each node. The tasks are named after their service, so a response tells which one sent it.
services:
  guest:
    image: web:1
    hostname: on-guest
    environment: {UDP_ADDR: ":7000"}
    ports: ["8081:8080", "7001:7000/udp"]
    secrets: [password]
    healthcheck:
      test: [CMD, /bin/web, check, "http://127.0.0.1:8080/healthz"]
      interval: 1m # an exec is costly under emulation
      start_period: 5m
      start_interval: 2s
    deploy:
      placement: {constraints: [node.hostname==h2]}
  peer:
    image: web:1
    hostname: on-peer
    environment: {UDP_ADDR: ":7000"}
    ports: ["8082:8080", "7002:7000/udp"]
    deploy:
      placement: {constraints: [node.hostname==h1]}
secrets:
  password:
    file: password.txt
