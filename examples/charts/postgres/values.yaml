# The image needs sh, initdb, postgres and pg_isready.
image: postgres:17
# The user that runs the server, and a directory of the image that it can write to.
user: postgres
dataDir: /var/lib/postgresql/data

# The database and the password of the superuser "postgres" apply when the volume is first used.
database: app
# Generated if empty.
password: ""

# The volume's claim, such as {size: 20G, class: fast}.
storage:
  size: 1G
# Placement constraints, such as node.labels.disk == ssd.
constraints: []
