services:
  db:
    image: "web:1"
    deploy: {mode: global, update_config: {monitor: 1s}}
    x-allow: [{service: front_api, ports: 8080}, {stack: pod}]
