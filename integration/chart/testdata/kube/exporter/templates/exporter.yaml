apiVersion: v1
kind: Pod
metadata: {name: exporter, labels: {app: exporter}}
spec:
  nodeSelector: {kubernetes.io/hostname: {{ .Values.node }} }
  terminationGracePeriodSeconds: 1
  containers:
    - name: exporter
      image: lab/exporter:debian
      command: [prometheus-postgres-exporter]
      env: [{name: DATA_SOURCE_NAME, value: "host=db.pg.svc.cluster.local user=postgres sslmode=disable connect_timeout=2"}]
