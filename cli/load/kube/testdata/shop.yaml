apiVersion: v1
kind: Secret
metadata: {name: db}
data: {password: aHVudGVyMg==}
stringData: {empty: ""}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data:
  MODE: "a$(b)"
  start.sh: echo start
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: a-namespace-that-makes-the-domain-longer-than-64-bytes}
spec:
  replicas: 3
  serviceName: db-peers
  selector: {matchLabels: {app: db}}
  updateStrategy: {rollingUpdate: {partition: 1}}
  persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}
  template:
    metadata: {labels: {app: db}}
    spec:
      securityContext: {fsGroup: 999, runAsUser: 999, runAsNonRoot: true}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}
      tolerations: [{key: dedicated, value: db, effect: NoSchedule}]
      initContainers:
        - name: prepare
          image: db:1
          command: [/scripts/start.sh]
          resources: {requests: {memory: 512Mi}}
          volumeMounts: [{name: scripts, mountPath: /scripts}, {name: work, mountPath: /work}]
      containers:
        - name: db
          image: db:1
          args: [--advertise, $(IP)]
          ports: [{name: sql, containerPort: 5432}]
          env:
            - {name: PLAIN, value: "1"}
            - {name: IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: PASSWORD, valueFrom: {secretKeyRef: {name: db, key: password}}}
            - {name: NOTHING, valueFrom: {secretKeyRef: {name: db, key: empty}}}
            - {name: MEMORY, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}}
          resources: {limits: {memory: 128Mi}, requests: {cpu: 250m}}
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          readinessProbe: {tcpSocket: {port: sql}, periodSeconds: 2}
          volumeMounts: [{name: data, mountPath: /data, subPath: db}, {name: work, mountPath: /work}]
        - name: metrics
          image: exporter
          resources: {requests: {cpu: 50m, memory: 16Mi}}
          livenessProbe: {httpGet: {port: 9100, path: metrics}}
      volumes:
        - {name: scripts, configMap: {name: settings, defaultMode: 0555, items: [{key: start.sh, path: start.sh}]}}
        - {name: work, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: db-peers}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: db}, ports: [{name: sql, port: 5432}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: db}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: db}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, labels: {tier: front}}
spec:
  replicas: 8
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {kubernetes.io/arch: amd64}
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}]
      containers:
        - name: web
          image: web:1
          ports: [{name: http, containerPort: 8080}]
          envFrom: [{configMapRef: {name: settings}}]
          volumeMounts: [{name: media, mountPath: /media, readOnly: true}]
      volumes: [{name: media, persistentVolumeClaim: {claimName: media}}]
---
apiVersion: v1
kind: List
items:
  - apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80, targetPort: http}]}
  - apiVersion: networking.k8s.io/v1
    kind: Ingress
    metadata: {name: web}
    spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  maxReplicas: 20
  metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 70}}}]
  behavior: {scaleDown: {stabilizationWindowSeconds: 60, policies: [{type: Pods, value: 1, periodSeconds: 30}]}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /srv/media}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [h1, h2]}]}]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: media}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report}
spec:
  schedule: "0 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      completions: 4
      completionMode: Indexed
      template:
        spec: {restartPolicy: Never, containers: [{name: report, image: report}]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec:
      serviceAccountName: agent
      containers:
        - {name: agent, image: agent, ports: [{containerPort: 514, hostPort: 514, protocol: UDP}], volumeMounts: [{name: logs, mountPath: /logs}]}
      volumes: [{name: logs, hostPath: {path: /var/log/agent, type: DirectoryOrCreate}}]
