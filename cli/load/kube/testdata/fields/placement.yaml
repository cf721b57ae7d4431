node selector:
  pod: {nodeSelector: {disk: ssd, kubernetes.io/arch: arm64}, os: {name: linux}}
  want: {TaskTemplate: {Placement: {Constraints: [node.labels.disk == ssd, node.platform.arch == aarch64, node.platform.os == linux]}}}
nodeName bypasses the scheduler:
  pod: {nodeName: h1}
  want: {TaskTemplate: {Placement: {Constraints: [node.hostname == h1]}}, Scheduling: {Tolerations: [{Key: null, Effect: no-schedule}]}}
node affinity:
  pod:
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          nodeSelectorTerms:
            - matchExpressions: [{key: a, operator: NotIn, values: [b, c]}, {key: d, operator: Gt, values: ["2"]}]
            - matchFields: [{key: metadata.name, operator: In, values: [h1]}]
        preferredDuringSchedulingIgnoredDuringExecution: [{weight: 7, preference: {matchExpressions: [{key: e, operator: DoesNotExist}]}}]
  want:
    Scheduling:
      NodeAffinity:
        - {Constraints: ["node.labels.a notin (b, c)", node.labels.d > 2], Weight: null}
        - {Constraints: [node.hostname == h1], Weight: null}
        - {Constraints: [node.labels.e !exists], Weight: 7}
pod affinity:
  objects: [{kind: Pod, metadata: {name: z, labels: {app: z}}, spec: {containers: [{name: c, image: i}]}}]
  pod:
    affinity:
      podAffinity:
        requiredDuringSchedulingIgnoredDuringExecution: [&z {topologyKey: zone, labelSelector: {matchLabels: {app: z}}}]
        preferredDuringSchedulingIgnoredDuringExecution: [{weight: 3, podAffinityTerm: *z}]
      podAntiAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchExpressions: [{key: app, operator: NotIn, values: [z]}]}}
        preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 4, podAffinityTerm: {topologyKey: rack, labelSelector: {}, namespaceSelector: {}}}
  want:
    Scheduling:
      Affinity:
        - {Services: [s_z], Scope: node.labels.zone, Apart: null, Weight: null}
        - {Services: [s_z], Apart: null, Weight: 3}
        - {Services: [s_x], Scope: null, Apart: true, Weight: null}
        - {Services: [s_x, s_z], Apart: true, Weight: 4}
  warns: ["namespaceSelector: no effect"]
spread:
  pod:
    topologySpreadConstraints:
      - {topologyKey: zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {}}
      - {topologyKey: kubernetes.io/arch, whenUnsatisfiable: ScheduleAnyway, labelSelector: {}}
  want: {TaskTemplate: {Placement: {Preferences: [{Spread: {SpreadDescriptor: node.labels.zone}}]}}}
  warns: ["[1].topologyKey: no effect"]
tolerations:
  pod: {tolerations: [{key: a, value: b, effect: NoExecute}, {operator: Exists}]}
  want: {Scheduling: {Tolerations: [{Key: a, Value: b, Effect: no-execute}, {Key: null, Value: null, Effect: null}]}}
a numeric toleration: {pod: {tolerations: [{key: a, operator: Gt, value: "1"}]}, refused: '"Gt" is not allowed'}
zero values:
  pod: {priority: 0, nodeSelector: {a: ""}, tolerations: [{key: a, effect: NoExecute, tolerationSeconds: 0}]}
  warns: ["tolerationSeconds: no effect", stands for any value, tolerates any value]
