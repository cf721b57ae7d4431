# See fieldCase in fields_test.go. Durations are in nanoseconds.
metadata:
  kinds: [Deployment, Pod]
  meta: {annotations: {note: a}}
  want: {Name: s_x, Labels: {app: x, note: a}, Container: {Labels: {app: x, note: a}}}
two namespaces:
  meta: {namespace: a}
  objects: [{kind: Pod, metadata: {name: z, namespace: b}, spec: {containers: [{name: c, image: i}]}}]
  warns: [all namespaces of a stack as one]
no replicas:
  kinds: [Deployment, StatefulSet, ReplicaSet, ReplicationController]
  spec: {replicas: 0}
  want: {Mode: {Replicated: {Replicas: 0}}}
a selector must match the template:
  kinds: [Deployment, StatefulSet, ReplicaSet, DaemonSet]
  spec: {selector: {matchLabels: {app: z}}}
  refused: does not match
a plain selector must match the template: {kinds: [ReplicationController], spec: {selector: {app: z}}, refused: does not match}
the default surge is a quarter, rounded up: {spec: {replicas: 10}, want: {UpdateConfig: {Order: start-first, Parallelism: 3}}}
maxUnavailable is rounded down:
  spec: {replicas: 10, strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 39%}}}
  want: {UpdateConfig: {Order: stop-first, Parallelism: 3}}
recreate: {spec: {strategy: {type: Recreate}}, want: {Scheduling: {Recreate: true}}}
minReadySeconds:
  kinds: [StatefulSet, DaemonSet, ReplicaSet, ReplicationController]
  spec: {minReadySeconds: 20}
  want: {UpdateConfig: {Order: stop-first, Parallelism: 1, Delay: 20e9}}
minReadySeconds keeps maxUnavailable during a surge:
  spec: {replicas: 10, minReadySeconds: 20, strategy: {rollingUpdate: {maxSurge: 100%, maxUnavailable: 2}}}
  want: {UpdateConfig: {Order: start-first, Parallelism: 2, Delay: 20e9}}
minReadySeconds with nothing unavailable: {spec: {replicas: 3, minReadySeconds: 20}, warns: [only delays the next replacement]}
minReadySeconds for new ordinals: {kinds: [StatefulSet], spec: {replicas: 2, minReadySeconds: 20}, warns: [only delays updates]}
daemons that stop first:
  kinds: [DaemonSet]
  spec: {updateStrategy: {rollingUpdate: {maxUnavailable: 3}}}
  want: {Mode: {Global: {}}, UpdateConfig: {Order: stop-first, Parallelism: 3}}
daemons that surge:
  kinds: [DaemonSet]
  spec: {updateStrategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 30%}}}
  want: {UpdateConfig: {Order: start-first}, Scheduling: {UpdatePercent: 30}}
daemons with OnDelete: {kinds: [DaemonSet], spec: {updateStrategy: {type: OnDelete}}, refused: OnDelete}
stateful defaults:
  kinds: [StatefulSet]
  spec: {serviceName: peers, ordinals: {start: 0}}
  want: {Run: {Identity: x, Domainname: peers.default.svc.cluster.local}, Scheduling: {Ordered: true, Partition: null}}
stateful options:
  kinds: [StatefulSet]
  spec: {replicas: 3, podManagementPolicy: Parallel, updateStrategy: {rollingUpdate: {partition: 2}}}
  want: {Scheduling: {Ordered: null, Partition: 2}}
stateful with OnDelete:
  kinds: [StatefulSet]
  spec: {replicas: 3, updateStrategy: {type: OnDelete}}
  want: {Scheduling: {Partition: 3}}
  warns: [keep their revision]
another first ordinal: {kinds: [StatefulSet], spec: {ordinals: {start: 1}}, refused: ordinals start at 0}

job defaults:
  kinds: [Job, Pod]
  pod: {restartPolicy: OnFailure}
  want: {Mode: {ReplicatedJob: {MaxConcurrent: 1, TotalCompletions: 1}}, Job: {Retries: 6, Deadline: null, TTL: null}}
a pod that never restarts: {kinds: [Pod], pod: {restartPolicy: Never}, want: {Job: {Retries: 0}}}
OnFailure repeats init containers:
  kinds: [Job]
  pod: {restartPolicy: OnFailure, initContainers: [{name: a, image: i}]}
  warns: [runs all containers again]
job options:
  kinds: [Job]
  spec: {parallelism: 2, completions: 5, backoffLimit: 3, activeDeadlineSeconds: 60, ttlSecondsAfterFinished: 90}
  want:
    Mode: {ReplicatedJob: {MaxConcurrent: 2, TotalCompletions: 5}}
    Job: {Retries: 3, SharedRetries: true, Deadline: 60e9, TTL: 90e9}
a job with parallelism 0 is not complete:
  kinds: [Job]
  spec: {parallelism: 0}
  want: {Mode: {ReplicatedJob: {MaxConcurrent: 0, TotalCompletions: 1}}}
zeros in a job:
  kinds: [Job]
  spec: {backoffLimit: 0, backoffLimitPerIndex: 0, activeDeadlineSeconds: 0, ttlSecondsAfterFinished: 0, suspend: false}
  want: {Job: {Retries: 0, TTL: 1e9}}
  warns: ["backoffLimitPerIndex: no effect", 0 sets no deadline]
indexed:
  kinds: [Job]
  spec: {completions: 2, completionMode: Indexed}
  want: {Run: {Env: [{Name: JOB_COMPLETION_INDEX, Field: task.ordinal}]}}
  warns: [hostname does not contain the index]
cron defaults:
  kinds: [CronJob]
  spec: {schedule: 0 2 * * *}
  want: {Job: {Cron: [0 2 * * *], Overlap: allow, KeepOK: 3, KeepFailed: 1, Paused: null, StartWithin: null}}
cron options:
  kinds: [CronJob]
  spec: {schedule: "@daily", timeZone: Asia/Tokyo, startingDeadlineSeconds: 30, concurrencyPolicy: Replace, suspend: true,
    successfulJobsHistoryLimit: 0, failedJobsHistoryLimit: 7}
  want: {Job: {TimeZone: Asia/Tokyo, StartWithin: 30e9, Overlap: replace, Paused: true, KeepOK: 0, KeepFailed: 7}}
no time to start: {kinds: [CronJob], spec: {schedule: "0 2 ? * MON", startingDeadlineSeconds: 0}, warns: [0 sets no deadline]}

autoscaler defaults:
  objects: [{kind: HorizontalPodAutoscaler, spec: {scaleTargetRef: &x {apiVersion: apps/v1, kind: Deployment, name: x}, maxReplicas: 5}}]
  want: {Autoscale: {Min: 1, Max: 5, CPU: {Percent: 80}}}
  warns: [requests no CPU]
autoscaler v1:
  container: {resources: {requests: {cpu: 1}}}
  objects:
    - apiVersion: autoscaling/v1
      kind: HorizontalPodAutoscaler
      spec: {scaleTargetRef: *x, maxReplicas: 5, targetCPUUtilizationPercentage: 40}
  want: {Autoscale: {CPU: {Percent: 40}}}
autoscaler options:
  container: {resources: {requests: {cpu: 1}}}
  objects:
    - kind: HorizontalPodAutoscaler
      spec:
        scaleTargetRef: *x
        minReplicas: 2
        maxReplicas: 5
        metrics:
          - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 60}}}
          - {type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 100M}}}
          - {type: Resource, resource: {name: cpu, target: {type: AverageValue, averageValue: 2}}}
        behavior:
          scaleUp: {selectPolicy: Min, policies: [{type: Pods, value: 2, periodSeconds: 60}, {type: Percent, value: 50, periodSeconds: 60}]}
          scaleDown: {stabilizationWindowSeconds: 0, tolerance: 0.5}
  want:
    Autoscale: {Min: 2, CPU: {Percent: 60, Value: null}, Memory: {Value: 100e6},
      Up: {Select: min, Replicas: 2, Percent: 50, Period: 60e9}, Down: {Window: 0, Tolerance: 0.5}}
  warns: [only the first target for cpu]
a budget for all pods:
  objects: [{kind: PodDisruptionBudget, spec: {selector: {}, minAvailable: 50%}}]
  want: {Scheduling: {Disruption: {MinAvailable: 50%}}}
a budget without evictions:
  objects: [{kind: PodDisruptionBudget, spec: {selector: {matchLabels: {app: x}}, maxUnavailable: 0}}]
  want: {Scheduling: {Disruption: {MaxUnavailable: "0"}}}
budgets for no pods:
  objects:
    - {kind: PodDisruptionBudget, spec: {minAvailable: 1}}
    - {apiVersion: policy/v1beta1, kind: PodDisruptionBudget, metadata: {name: old}, spec: {selector: {}, minAvailable: 1}}
  want: {Scheduling: {Disruption: null}}
  warns: [matches no, an empty selector matches nothing]
