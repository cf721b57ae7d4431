image: web:1
version: 1
replicas: 1
command: [web]
# A version that must fail needs a longer period: a busy engine takes seconds to report an exit.
monitor: 1s
# store adds a service with a volume.
store: true
# Hooks by name. Each has events and a command.
hooks:
  migrate: {events: [pre-install, pre-upgrade], command: [echo, migrated]}
  smoke: {events: [test], command: [get, "http://web:8080"]}
