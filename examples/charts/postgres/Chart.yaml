apiVersion: v2
name: postgres
description: A single PostgreSQL server with persistent storage and a generated password
version: 1.0.0
appVersion: "17"
dependencies:
  - name: common
    version: ^1.0.0
    repository: file://../common
