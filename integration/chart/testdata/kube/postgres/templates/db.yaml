apiVersion: v1
kind: Pod
metadata: {name: db, labels: {app: db}}
spec:
  nodeSelector: {kubernetes.io/hostname: h1}
  securityContext: {runAsUser: 65534}
  terminationGracePeriodSeconds: 1
  containers:
    - name: db
      image: lab/postgres:debian
      env: [{name: PGDATA, value: /data/pg}]
      command:
        - sh
        - -ec
        - |
          initdb --no-sync -U postgres
          echo 'host all all all trust' >>/data/pg/pg_hba.conf
          exec postgres -h '*' -k /tmp
      ports: [{name: sql, containerPort: 5432}]
      readinessProbe: {tcpSocket: {port: sql}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {selector: {app: db}, ports: [{port: 5432}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: db}
spec:
  podSelector: {matchLabels: {app: db}}
  ingress:
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: metrics}}
          podSelector: {matchLabels: {app: exporter}}
      ports: [{port: sql}]
