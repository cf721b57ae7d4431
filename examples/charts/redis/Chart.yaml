apiVersion: v2
name: redis
description: A single Redis server with persistent storage and a generated password
version: 1.0.0
appVersion: "7.4"
dependencies:
  - name: common
    version: ^1.0.0
    repository: file://../common
