apiVersion: v1
kind: Secret
metadata: {name: auth, annotations: {helm.sh/hook: pre-install}}
stringData: {key: {{ randAlphaNum 12 | quote }}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  terminationGracePeriodSeconds: 1
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
  initContainers:
    - name: wait
      image: lab/redis:debian
      command: [sh, -c, "until [ -e /data/schema ]; do sleep 1; done"]
      volumeMounts: [{name: data, mountPath: /data}]
  containers:
    - {name: app, image: "lab/redis:debian", command: [sleep, "9999"], envFrom: [{secretRef: {name: auth}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: migrate, annotations: {helm.sh/hook: post-install}}
spec:
  securityContext: {runAsUser: 0}
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
  containers:
    - name: migrate
      image: lab/redis:debian
      command: [sh, -c, "touch /data/schema; echo migrated with $key"]
      envFrom: [{secretRef: {name: auth}}]
      volumeMounts: [{name: data, mountPath: /data}]
---
{{- $license := (lookup "v1" "Secret" .Release.Namespace "license").data.key | b64dec }}
apiVersion: v1
kind: Pod
metadata: {name: check, annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: hook-succeeded}}
spec:
  containers:
    - {name: check, image: "lab/redis:debian", command: [sh, -c, "test x$key = xvalid"], envFrom: [{secretRef: {name: license}}]}
