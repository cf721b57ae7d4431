{{- $old := lookup "v1" "Secret" .Release.Namespace "looked-up" }}
apiVersion: v1
kind: Secret
metadata: {name: looked-up}
data:
  password: {{ if $old }}{{ $old.data.password }}{{ else }}{{ randAlphaNum 16 | b64enc }}{{ end }}
---
apiVersion: v1
kind: Secret
metadata: {name: hook, annotations: {helm.sh/hook: pre-install}}
data:
  password: {{ randAlphaNum 16 | b64enc }}
---
apiVersion: v1
kind: Pod
metadata: {name: server, labels: {app: server}}
spec:
  nodeName: h2
  containers:
    - name: main
      image: web:1
      env:
        - {name: LOOKED_UP, valueFrom: {secretKeyRef: {name: looked-up, key: password}}}
        - {name: HOOK, valueFrom: {secretKeyRef: {name: hook, key: password}}}
        - {name: VERSION, value: "$(LOOKED_UP)/$(HOOK)"} # shown on the page
    - name: admin
      image: web:1
      env: [{name: ADDR, value: ":8081"}]
---
apiVersion: v1
kind: Service
metadata: {name: server}
spec:
  selector: {app: server}
  ports: [{name: main, port: 8080}, {name: admin, port: 8081}]
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  nodeName: h3
  containers: [{name: main, image: "web:1"}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: server}
spec:
  podSelector: {matchLabels: {app: server}}
  ingress: [{from: [{podSelector: {}}], ports: [{port: 8080}]}]
