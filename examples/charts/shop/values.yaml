web:
  # shoal's sample program, which "make image" builds. It stands in for your application.
  image: web:1
  replicas: 2
  # The published port, or 0 for none.
  port: 8080
  env: {}

migration:
  # Runs after the files in migrations/, before each install and upgrade. Each statement
  # commits separately, and the first error fails the operation.
  sql: ""

# Values of the subcharts. See their values.yaml.
postgres:
  database: shop
redis:
  enabled: true
