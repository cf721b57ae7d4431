# The image needs sh, sed, grep, redis-server and redis-cli.
image: redis:7.4
# The user that runs the server. It must be able to write to /data in the image.
user: redis

# Generated if empty.
password: ""

# The volume's claim, such as {size: 20G, class: fast}.
storage:
  size: 256M
# Placement constraints, such as node.labels.disk == ssd.
constraints: []
