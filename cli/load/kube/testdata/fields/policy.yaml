the lowest quota applies:
  objects:
    - {kind: ResourceQuota, spec: {hard: {pods: 9, requests.cpu: 1500m, limits.memory: 1Gi, requests.storage: 2Gi, secrets: 1}}}
    - {kind: ResourceQuota, metadata: {name: lower}, spec: {hard: {pods: 4}}}
  want: {Stack: {Quota: {Tasks: 4, NanoCPUs: 1500000000, MemoryBytes: 1073741824, StorageBytes: 2147483648}}}
  warns: [quotas count requests.cpu]
a quota with scopes:
  objects: [{kind: ResourceQuota, spec: {hard: {pods: 1}, scopes: [BestEffort]}}]
  want: {Stack: {Quota: null}}
  warns: [one with scopes is skipped]
defaults of a limit range:
  objects: [{kind: LimitRange, spec: {limits: [{type: Container, default: {memory: 64Mi}, defaultRequest: {memory: 32Mi}}]}}]
  want: {TaskTemplate: {Resources: {Limits: {MemoryBytes: 67108864}, Reservations: {MemoryBytes: 33554432}}}}
a container's own limit is also its request:
  container: {resources: {limits: {memory: 128Mi}}}
  objects: [{kind: LimitRange, spec: {limits: [{type: Container, default: {memory: 64Mi}, defaultRequest: {memory: 32Mi}}]}}]
  want: {TaskTemplate: {Resources: {Limits: {MemoryBytes: 134217728}, Reservations: {MemoryBytes: 134217728}}}}
above the maximum:
  container: {resources: {limits: {memory: 128Mi}}}
  objects: [{kind: LimitRange, spec: {limits: [{type: Container, max: {memory: 64Mi}}]}}]
  refused: exceeds the maximum of 64Mi
below the minimum:
  container: {resources: {requests: {cpu: 10m}}}
  objects: [{kind: LimitRange, spec: {limits: [{type: Container, min: {cpu: 100m}}]}}]
  refused: is below the minimum of 100m
a priority class:
  pod: {priorityClassName: o}
  objects: [{kind: PriorityClass, value: 1000000}]
  want: {Scheduling: {Priority: 600}}
the default priority class:
  objects: [{kind: PriorityClass, value: -9, globalDefault: true}]
  want: {Scheduling: {Priority: -100}}
a priority class that is not in the files:
  pod: {priorityClassName: high}
  warns: [add PriorityClass high]
