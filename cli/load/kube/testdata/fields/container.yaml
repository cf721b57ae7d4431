defaults: {want: {Container: {Image: i, StopGracePeriod: 30e9, Command: null, User: null}, Run: {MainName: c, Pull: null}}}
a tag is pulled once: {container: {image: "i:1"}, want: {Run: {Pull: missing}}}
a registry's port is no tag: {container: {image: "registry:5000/i"}, want: {Run: {Pull: null}}}
process:
  pod: {terminationGracePeriodSeconds: 0, runtimeClassName: runsc, hostPID: true, hostIPC: true}
  container: {command: [run], args: [$(A)], workingDir: /w, stdin: true, tty: true, imagePullPolicy: Never,
    lifecycle: {postStart: {exec: {command: [hello]}}, preStop: {exec: {command: [bye]}}, stopSignal: SIGQUIT}}
  want:
    Container: {Command: [run], Args: [$(A)], Dir: /w, OpenStdin: true, TTY: true, StopSignal: SIGQUIT, StopGracePeriod: 0}
    Run: {ExpandArgs: true, Pull: never, Runtime: runsc, PidMode: host, IpcMode: host, PostStart: [{Cmd: [hello]}], PreStop: [{Cmd: [bye]}]}
postStart before another container:
  pod: {containers: [{name: a, image: i, lifecycle: {postStart: {exec: {command: [wait]}}}}, {name: b, image: i}]}
  warns: [does not wait]
init containers and resources:
  pod:
    initContainers:
      - {name: a, image: i, restartPolicy: Always, resources: {requests: {cpu: 1, memory: 10M}}}
      - {name: b, image: i, resources: {requests: {cpu: 4}}}
  container: {resources: {limits: {cpu: 2, memory: 100M}, requests: {cpu: 500m}}}
  want:
    Run: {Pod: true, StartOrder: [a, b], Sidecars: [{Name: a}], InitContainers: [{Name: b}]}
    TaskTemplate: {Resources: {Limits: {NanoCPUs: 2e9, MemoryBytes: 100e6}, Reservations: {NanoCPUs: 5e9, MemoryBytes: 110e6}}}
GPUs:
  container: {resources: {limits: {nvidia.com/gpu: 2}}}
  want: {Run: {DeviceRequests: [{Driver: nvidia, Count: 2}]}}
  warns: [reserved only on nodes that advertise]
probes:
  container:
    ports: [{name: web, containerPort: 8443}]
    startupProbe: {tcpSocket: {port: 81}}
    livenessProbe: {grpc: {port: 82, service: db}}
    readinessProbe: {httpGet: {port: web, path: ready, scheme: HTTPS, httpHeaders: [{name: A, value: b}, {name: A, value: c}]},
      initialDelaySeconds: 2, timeoutSeconds: 3, periodSeconds: 4, successThreshold: 5, failureThreshold: 6}
  want:
    Run:
      Probes:
        Startup: {TCP: {Port: 81}}
        Liveness: {GRPC: {Port: 82, Service: db}}
        Readiness: {HTTP: {Port: 8443, Path: /ready, TLS: true, Headers: [{Name: A, Value: b}, {Name: A, Value: c}]},
          InitialDelay: 2e9, Timeout: 3e9, Period: 4e9, SuccessThreshold: 5, FailureThreshold: 6}
exec probe: {container: {livenessProbe: {exec: {command: [a, b]}}}, want: {Run: {Probes: {Liveness: {Exec: [a, b]}}}}}

security of the pod:
  pod: &secured
    securityContext: {runAsUser: 1, runAsGroup: 2, runAsNonRoot: true, supplementalGroups: [3], fsGroup: 4, fsGroupChangePolicy: Always,
      sysctls: [{name: net/core/somaxconn, value: "9"}], seccompProfile: {type: Unconfined}, appArmorProfile: {type: Unconfined},
      seLinuxOptions: {user: u, role: r, type: t, level: s0}}
  want:
    Container: {User: "1:2", Groups: ["3"], Sysctls: {net.core.somaxconn: "9"}}
    Run:
      NonRoot: true
      FSGroup: {GID: 4, OnRootMismatch: null}
      SecurityOpt: [seccomp=unconfined, apparmor=unconfined, "label=user:u", "label=role:r", "label=type:t", "label=level:s0"]
the container overrides the pod, also with zero values:
  pod: *secured
  container:
    securityContext: {runAsUser: 0, runAsGroup: 0, runAsNonRoot: false, privileged: true, seccompProfile: {type: RuntimeDefault},
      appArmorProfile: {type: Localhost, localhostProfile: p}, seLinuxOptions: {type: own}}
  want: {Container: {User: "0:0"}, Run: {NonRoot: null, Privileged: true, SecurityOpt: [apparmor=p, "label=type:own"]}}
confinement:
  pod: {hostUsers: false}
  container:
    securityContext: {capabilities: {add: [CHOWN], drop: [ALL]}, readOnlyRootFilesystem: true, allowPrivilegeEscalation: false,
      procMount: Unmasked}
  want:
    Container: {CapabilityAdd: [CAP_CHOWN], CapabilityDrop: [ALL], ReadOnly: true}
    Run: {SecurityOpt: [no-new-privileges, systempaths=unconfined]}
  warns: ["hostUsers: no effect"]

variables from a ConfigMap, without binaryData:
  objects: [{kind: ConfigMap, data: {A: a, B: b}, binaryData: {BIN: AA==}}]
  container:
    envFrom: [{prefix: P, configMapRef: {name: o}}, {configMapRef: {name: absent, optional: true}}]
    env:
      - {name: PB, value: own}
      - {name: C, valueFrom: {configMapKeyRef: {name: o, key: B}}}
      - {name: D, valueFrom: {configMapKeyRef: {name: o, key: absent, optional: true}}}
      - {name: E, valueFrom: {configMapKeyRef: {name: o, key: BIN, optional: true}}}
  want: {Container: {Env: [PA=a, PB=own, C=b]}}
variables from a Secret, whose stringData wins:
  objects: [{kind: Secret, type: Opaque, data: {A: YQ==, B: YQ==}, stringData: {B: b}}]
  container:
    envFrom: [{secretRef: {name: o}}, {secretRef: {name: absent, optional: true}}]
    env:
      - {name: C, valueFrom: {secretKeyRef: {name: o, key: B}}}
      - {name: D, valueFrom: {secretKeyRef: {name: o, key: absent, optional: true}}}
  want:
    Run: {Env: [{Name: A, Secret: /.shoal/secrets/s_o.A}, {Name: B}, {Name: C, Secret: /.shoal/secrets/s_o.B}]}
    Stack: {Secrets: [{Name: s_o.A, Data: YQ==}, {Name: s_o.B, Data: Yg==}]}
a token is not filled in:
  objects: [{kind: Secret, type: kubernetes.io/service-account-token}]
  container: {envFrom: [{secretRef: {name: o}}]}
  warns: ["type: no effect"]
fields of the pod:
  kinds: [Job]
  meta: {namespace: prod}
  container:
    env:
      - {name: A, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}}
      - {name: B, valueFrom: {fieldRef: {fieldPath: "metadata.labels['app']"}}}
      - {name: C, valueFrom: {fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/job-name']"}}}
      - {name: D, valueFrom: {fieldRef: {fieldPath: "metadata.labels['controller-uid']"}}}
      - {name: E, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
      - &name {name: NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  want: {Container: {Env: [A=prod, B=x, C=x, D=]}, Run: {Env: [{Field: node.ip}, {Field: task.hostname}]}}
  warns: [only Kubernetes adds the label controller-uid]
the name of a Pod is not its hostname: {kinds: [Pod], pod: {hostname: h}, container: {env: [*name]}, want: {Container: {Env: [NAME=x]}}}
replicas with one hostname: {pod: {hostname: h}, container: {env: [*name]}, warns: [not unique]}
resources are rounded up:
  pod: {initContainers: [{name: a, image: i, resources: {limits: {memory: 1Gi}}}]}
  container:
    resources: {limits: {cpu: 1100m}}
    env:
      - {name: A, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}
      - {name: B, valueFrom: {resourceFieldRef: {containerName: a, resource: requests.memory, divisor: 1Mi}}}
  want: {Container: {Env: [A=2, B=1024]}}
resources of an unknown container:
  container: {env: [{name: A, valueFrom: {resourceFieldRef: {containerName: z, resource: requests.cpu}}}]}
  warns: [no container named "z"]
