apiVersion: v2
name: pod
version: 1.0.0
