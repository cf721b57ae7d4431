x-connect: [data]
services:
  db:
    image: "web:1"
    deploy: {mode: global, update_config: {monitor: 1s}}
    x-endpoints: {db: {}, alias: {external_name: db.data.svc.cluster.local}}
