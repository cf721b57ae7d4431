services:
  api:
    image: "web:1"
    deploy: {placement: {constraints: [node.labels.pool==apps]}, update_config: {monitor: 1s}}
    x-connect: [data] # api
    x-allow-egress: [{stack: data}, {stack: pod}]
  other:
    image: "web:1"
    deploy: {mode: global, update_config: {monitor: 1s}}
    x-connect: [data]
