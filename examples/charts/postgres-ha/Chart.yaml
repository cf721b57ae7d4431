apiVersion: v2
name: postgres-ha
description: PostgreSQL with synchronous replication and automatic failover, which loses no acknowledged commit
version: 1.0.0
appVersion: "17"
