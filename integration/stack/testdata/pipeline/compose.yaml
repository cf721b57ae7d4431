services:
  web:
    image: ${IMAGE-}
    build: {context: ., dockerfile_inline: "FROM web:1\nCOPY version /version"}
    volumes: ["./settings:/settings:${MODE-ro}"]
    pre_start: [{entrypoint: [/bin/web], command: [echo], per_replica: true}]
    deploy:
      placement: {constraints: [node.hostname==h3]}
      update_config: {monitor: 1s}
      rollback_config: {monitor: 1s}
