image: nginx:stable
replicas: 1
# The name that the Ingress serves, over plain HTTP.
host: site.example.com
message: Welcome
