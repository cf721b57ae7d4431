services:
  web:
    image: web:1
    privileged: true
    cap_add: [SYS_ADMIN]
    volumes: ["root:/host"]
volumes:
  root:
    driver_opts: {type: none, o: bind, device: /}
