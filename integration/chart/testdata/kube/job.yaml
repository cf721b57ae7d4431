apiVersion: batch/v1
kind: Job
metadata: {name: shards}
spec:
  completions: 2
  completionMode: Indexed
  template:
    spec:
      restartPolicy: Never
      containers: [{name: shard, image: "lab/redis:debian", command: [echo, shard, $(JOB_COMPLETION_INDEX)]}]
---
apiVersion: v1
kind: Secret
metadata: {name: realm}
stringData: {name: hunter2}
---
apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: app
      image: lab/redis:debian
      command: [httpd, -f, -r, $(REALM)]
      env: [{name: REALM, valueFrom: {secretKeyRef: {name: realm, key: name}}}]
