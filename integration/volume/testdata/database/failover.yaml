# The exit code at the end of a lease is 0, which must not count as completion.
services:
  db:
    deploy:
      restart_policy: {condition: on-failure}
volumes:
  data:
    x-claim:
      access: single-writer
      standby: {every: 15s}
      failover: {after: 30s, max_loss: 90s}
