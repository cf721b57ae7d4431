apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  nodeSelector: {pool: apps}
  initContainers:
    - name: proxy
      image: web:1
      restartPolicy: Always
      env: [{name: ADDR, value: ":8081"}, {name: LISTEN_DELAY, value: 1s}]
      startupProbe: {tcpSocket: {port: 8081}, periodSeconds: 1, failureThreshold: 60}
    - {name: needs-proxy, image: "web:1", args: [check, "http://127.0.0.1:8081/"]}
    - {name: needs-db, image: "web:1", args: [check, "http://db.data:8080/"]}
  containers: [{name: main, image: "web:1"}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: app}
spec:
  podSelector: {}
  ingress:
    - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: front}}}]
      ports: [{port: 8081}]
