apiVersion: v2
name: shop
description: A web application with PostgreSQL, Redis, a migration and tests
version: 1.0.0
appVersion: "1"
dependencies:
  - name: common
    version: ^1.0.0
    repository: file://../common
  - name: postgres
    version: ^1.0.0
    repository: file://../postgres
  - name: redis
    version: ">=1.0.0 <2.0.0"
    repository: file://../redis
    condition: redis.enabled
