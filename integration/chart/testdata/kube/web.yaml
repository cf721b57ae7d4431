apiVersion: v1
kind: ConfigMap
metadata: {name: site}
data: {motd: welcome}
---
apiVersion: v1
kind: Service
metadata: {name: site}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: http}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      initContainers:
        - {name: greet, image: "web:1", command: [/bin/web, cat, /etc/motd], volumeMounts: [{name: site, mountPath: /etc/motd, subPath: motd}]}
      containers:
        - {name: web, image: "web:1", ports: [{name: http, containerPort: 8080}], readinessProbe: {httpGet: {port: http}}}
        - {name: client, image: "web:1", command: [/bin/web, sleep, "9999"]}
      volumes: [{name: site, configMap: {name: site}}]
