apiVersion: v2
name: postgres-ha
description: PostgreSQL with automatic failover that loses no acknowledged commit, and with point-in-time recovery
version: 1.2.0
appVersion: "17"
