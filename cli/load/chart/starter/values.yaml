image: nginx:stable
replicas: 1
# The published port, or 0 for none.
port: 8080
# The text of the home page.
message: Hello from shoal
