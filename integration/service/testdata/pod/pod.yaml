apiVersion: v1
kind: Service
metadata: {name: site}
spec: {type: NodePort, selector: {app: site}, ports: [{port: 8000, nodePort: 30871}]}
---
apiVersion: v1
kind: Pod
metadata: {name: app, labels: {app: site}}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {runAsUser: 999, fsGroup: 2000}
  volumes: [{name: shared, emptyDir: {}}]
  initContainers:
    - name: server
      image: lab/redis:debian
      restartPolicy: Always
      command: [sh, -ec, "echo server >>/shared/log; exec httpd -f -p 8000 -h /shared"]
      startupProbe: {tcpSocket: {port: 8000}, periodSeconds: 1, failureThreshold: 60}
      volumeMounts: &mounts [{name: shared, mountPath: /shared}]
    - {name: check, image: "lab/redis:debian", command: [wget, -qO-, "127.0.0.1:8000/log"]}
  containers:
    - name: app # fails once
      image: lab/redis:debian
      command: [sh, -ec, "hostname >>/shared/log; until rm /shared/crash 2>/dev/null; do sleep 0.2; done; exit 3"]
      readinessProbe: {exec: {command: ["true"]}}
      resources: {requests: {cpu: 10m}, limits: {cpu: 1000}}
      volumeMounts: *mounts
---
apiVersion: batch/v1
kind: Job
metadata: {name: backup}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - {name: dump, image: "lab/redis:debian", command: ["true"]}
        - {name: upload, image: "lab/redis:debian", command: [sh, -ec, "until sleep 1; timeout 2 wget -qO- site:8000/log; do :; done; echo uploaded"]}
