# A small shop: a front that is published, and what it needs behind it. The image
# is shoal's sample program, which `make image` builds. `docker stack deploy` takes
# the file too.
services:
  front:
    image: web:${VERSION:-1}
    ports: ["8081:8080"]
    networks: [front, back]
    configs: [{source: site, target: /etc/site.conf}]
    depends_on: [catalogue]
    deploy:
      replicas: 2
      update_config: {order: start-first}
  catalogue:
    image: web:1
    networks: [back]
    secrets: [password]
    healthcheck:
      test: ["CMD", "/bin/web", "check", "http://127.0.0.1:8080/"]
      interval: 3s

networks:
  front:
  back: {internal: true}

configs:
  site: {file: ./site.conf}

secrets:
  password: {file: ./password}
