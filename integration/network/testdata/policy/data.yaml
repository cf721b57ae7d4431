x-everywhere: &everywhere {image: "web:1", deploy: {mode: global, update_config: {monitor: 1s}}}
services:
  db:
    <<: *everywhere
    hostname: "db-{{.Node.Hostname}}"
    environment: {UDP_ADDR: ":9000"}
    ports: ["8090:8080", {published: 8091, target: 8080, mode: host}]
    x-endpoints:
      sql: {ports: [{port: 80, target: 8080}]}
      second: {headless: true, hostname: db-h2}
    x-allow:
      - {service: app, ports: 8080}
      - {stack: guest, ports: [9000/udp, 8081-8089]}
      - {subnet: "${ALLOWED}"}
  app:
    <<: *everywhere
    hostname: "app-{{.Node.Hostname}}"
    x-endpoints: {sticky: {session_affinity: true}}
    x-allow-egress: [{service: db}]
  agent:
    image: "web:1"
    command: [sleep, "1000000"]
    network_mode: host
    deploy: {placement: {constraints: [node.hostname==h2]}, update_config: {monitor: 1s}}
    x-endpoints: {agent: {}}
networks:
  default: {enable_ipv6: true}
