apiVersion: v1
kind: Pod
metadata:
  name: ping
  annotations: {helm.sh/hook: test}
spec:
  restartPolicy: Never
  containers:
    - name: ping
      image: lab/redis:debian
      command: [sh, -c, "redis-cli -h cache -p 80 ping | grep PONG"]
      env: [{name: REDISCLI_AUTH, valueFrom: {secretKeyRef: {name: redis, key: password}}}]
