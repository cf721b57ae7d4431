# Build it from the directory image/.
image: postgres-ha:1.0.0

# Each server needs its own node. A commit is acknowledged when two servers have it.
replicas: 3

# The database and its owner are created if they do not exist.
database: app
username: app
# Generated if empty.
password: ""

# Settings of postgresql.conf, such as {max_connections: 200, shared_buffers: 2GB}.
parameters: {}

# The claim of each server's volume, such as {size: 20G, class: fast}.
storage:
  size: 2G
# Limits and reservations of each server, as in deploy.resources.
resources: {}
# Placement constraints of the servers, such as node.labels.disk == ssd.
constraints: []

proxy:
  # A port to publish on all nodes, or 0 for none.
  port: 0
  # A proxy runs on each node that meets these constraints. Include the nodes of all clients.
  constraints: []

backup:
  # A repository of "shoal volume repository create". Without one, dumps are kept as daily snapshots on one node.
  repository: ""
  schedule: "0 3 * * *"
  keep: 7
  # The claim of the volume that holds the newest dump.
  storage: {}
