# Build it from the directory image/.
image: postgres-ha:1.2.0

# 1, or 3 to 9. Each server needs its own node. With several, a commit is acknowledged when two have it.
replicas: 3

# The database and its owner are created if they do not exist.
database: app
username: app
# Generated if empty.
password: ""
# Of the roles postgres and replicator, and of Patroni's API. Generated if empty.
passwords:
  superuser: ""
  replication: ""
  api: ""

# Settings of postgresql.conf, such as {max_connections: 200, shared_buffers: 2GB}.
parameters: {}
# Physical replication slots that are kept on all servers, for clients such as pg_receivewal.
slots: []

# The claim of each server's volume, such as {size: 20G, class: fast}.
storage:
  size: 2G
# Limits and reservations of each server, as in deploy.resources.
resources: {}
# Placement constraints of the servers, such as node.labels.disk == ssd.
constraints: []

proxy:
  # An address and a port to publish, such as 0.0.0.0:5432 for everybody or 127.0.0.1:5432, or 0 for none.
  port: 0
  # A proxy runs on each node that meets these constraints. Include the nodes of all clients.
  constraints: []

# Encrypted base backups and WAL, from which any moment can be restored.
archive:
  # Either a place in S3, such as s3://s3.example.com/BUCKET/PATH, or an existing volume that all servers can write to.
  url: ""
  volume: ""
  # Existing secrets: the password that encrypts the archive, and for S3 the lines AWS_ACCESS_KEY_ID= and AWS_SECRET_ACCESS_KEY=.
  # The defaults are those of "shoal backup setup".
  passwordSecretName: offsite-password
  credentialsSecretName: offsite-keys
  # The default is the region in that secret or in the URL.
  region: ""
  # The certificate of a private authority that has signed the S3 server's.
  ca: ""
  # This release's directory. The default is its name.
  name: ""
  # The hour of the daily base backup, in UTC.
  hour: 3
  keepDays: 7
  # False for a temporary copy, which only restores.
  write: true
  # Further options of pgBackRest, such as {process-max: 4}.
  options: {}

# Fills a new release from the archive.
restore:
  # A time such as 2027-01-31T14:05:00Z, or latest.
  time: ""
  # The archive.name of the origin. The default is that of this release.
  from: ""

# Daily dumps.
backup:
  # A repository, such as offsite from "shoal backup setup". Without it and without an archive, dumps are snapshots on one node.
  repository: ""
  schedule: "0 3 * * *"
  keep: 7
  # The claim of the volume in which dumps are written and restores are prepared.
  storage: {}
