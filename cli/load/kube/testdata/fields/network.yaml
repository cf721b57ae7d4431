names:
  pod: {hostname: h, subdomain: d, hostAliases: [{ip: 192.0.2.1, hostnames: [a, b]}]}
  want: {Container: {Hostname: h, Hosts: [192.0.2.1 a b]}, Run: {Domainname: d.default.svc.cluster.local}}
  warns: [cannot resolve HOSTNAME.d]
own resolvers:
  pod: {dnsPolicy: None, dnsConfig: {nameservers: [192.0.2.1], searches: [a.example], options: [{name: ndots, value: "2"}, {name: edns0}]}}
  want: {Container: {DNSConfig: {Nameservers: [192.0.2.1], Search: [a.example], Options: ["ndots:2", edns0]}}}
  warns: ["dnsPolicy: no effect"]
further resolvers: {pod: {dnsConfig: {nameservers: [192.0.2.1]}}, warns: [replace those of the node]}
host ports of the containers that keep running:
  kinds: [DaemonSet]
  pod:
    initContainers:
      - {name: a, image: i, ports: [{containerPort: 1, hostPort: 1}]}
      - {name: b, image: i, restartPolicy: Always, ports: [{containerPort: 80, hostPort: 81, hostIP: 127.0.0.1}]}
  container: {ports: [{containerPort: 2}, {containerPort: 53, hostPort: 54, protocol: UDP}]}
  want:
    EndpointSpec: {Ports: [{Protocol: udp, TargetPort: 53, PublishedPort: 54, PublishMode: host}]}
    Run: {Ports: [{HostIP: 127.0.0.1, Protocol: tcp, TargetPort: 80, PublishedPort: 81}]}
replicas on the host network cannot share a port:
  spec: {replicas: 4}
  pod: {hostNetwork: true}
  container: {ports: [{containerPort: 80}]}
  objects: [{kind: Service, spec: {selector: {app: x}, sessionAffinity: ClientIP}}]
  want: {TaskTemplate: {Networks: [{Target: host}], Placement: {MaxReplicas: 1}}}
  warns: [cannot resolve Services, "sessionAffinity: no effect"]

service:
  container: {ports: [{name: web, containerPort: 8080}]}
  objects:
    - kind: Service
      spec: {selector: {app: x}, sessionAffinity: ClientIP,
        ports: [{name: a, port: 80, targetPort: web}, {name: b, port: 53, protocol: UDP}]}
  want:
    EndpointSpec: {Ports: null}
    Endpoints:
      - {Name: o, Headless: null, SessionAffinity: true,
        Ports: [{Name: a, Protocol: tcp, Port: 80, TargetPort: 8080}, {Name: b, Protocol: udp, Port: 53, TargetPort: 53}]}
services without an address:
  objects:
    - {kind: Service, spec: {selector: {app: x}, clusterIP: None, publishNotReadyAddresses: true}}
    - {kind: Service, metadata: {name: p}, spec: {selector: {app: x}, clusterIPs: [None]}}
    - {kind: Service, metadata: {name: q}, spec: {type: ExternalName, externalName: db.example}}
  want: {Endpoints: [{Headless: true, PublishNotReady: true}, {Headless: true, PublishNotReady: null}, {ExternalName: db.example}]}
published services:
  objects:
    - {kind: Service, spec: {selector: {app: x}, type: NodePort, ports: [{port: 80, nodePort: 30080}]}}
    - {kind: Service, metadata: {name: p}, spec: {selector: {app: x}, type: LoadBalancer, ports: [{port: 443, targetPort: 8443}]}}
  want: {EndpointSpec: {Ports: [{PublishedPort: 30080, TargetPort: 80, PublishMode: ingress}, {PublishedPort: 443, TargetPort: 8443}]}}
  warns: [30080/tcp, 443/tcp]
traffic in the zone:
  objects: [{kind: Service, spec: {selector: {app: x}, trafficDistribution: PreferClose, internalTrafficPolicy: Cluster}}]
  want: {Traffic: prefer-zone}
traffic on the node, beside a headless Service:
  objects:
    - {kind: Service, spec: {selector: {app: x}, trafficDistribution: PreferSameNode}}
    - {kind: Service, metadata: {name: p}, spec: {selector: {app: x}, clusterIP: None, trafficDistribution: PreferSameZone}}
  want: {Traffic: prefer-node}
  warns: ["trafficDistribution: no effect"]
local traffic:
  objects:
    - kind: Service
      spec: {selector: {app: x}, type: NodePort, ports: [{port: 80, nodePort: 30080}],
        internalTrafficPolicy: Local, externalTrafficPolicy: Local, trafficDistribution: PreferSameZone}
  want: {Traffic: local}
  warns: [30080/tcp]
local traffic from outside only:
  objects: [{kind: Service, spec: {selector: {app: x}, type: NodePort, ports: [{port: 80, nodePort: 30080}], externalTrafficPolicy: Local}}]
  want: {Traffic: prefer-node}
  warns: [30080/tcp, share one policy]
local traffic of one Service only:
  objects:
    - {kind: Service, spec: {selector: {app: x}, internalTrafficPolicy: Local}}
    - {kind: Service, metadata: {name: p}, spec: {selector: {app: x}}}
  want: {Traffic: prefer-node}
  warns: [share one policy]

policy:
  objects:
    - kind: NetworkPolicy
      spec:
        ingress:
          - from: [{podSelector: {matchLabels: {a: b}}}, {namespaceSelector: {}, podSelector: {matchLabels: {c: ""}}}]
            ports: [{port: 80, endPort: 90}]
        egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.1.0.0/16]}}, {ipBlock: {cidr: "2001:db8::/64"}}], ports: [{protocol: UDP}]}]
  want:
    NetworkPolicy:
      Ingress:
        Restricted: true
        Allow: [{Stack: self, Labels: [a=b], Ports: &web [{Protocol: tcp, First: 80, Last: 90}]}, {Stack: "*", Labels: [c=], Ports: *web}]
      Egress:
        Restricted: true
        Allow: [{Subnet: 10.0.0.0/8, Except: [10.1.0.0/16], Ports: [{Protocol: udp, First: 1, Last: 65535}]}, {Subnet: "2001:db8::/64"}]
only egress:
  objects: [{kind: NetworkPolicy, spec: {policyTypes: [Egress]}}]
  want: {NetworkPolicy: {Ingress: null, Egress: {Restricted: true, Allow: null}}}
a policy for other pods:
  objects: [{kind: NetworkPolicy, spec: {podSelector: {matchLabels: {app: z}}}}]
  want: {NetworkPolicy: null}
  warns: [matches no workload]
unknown named ports:
  container: {ports: [{name: web, containerPort: 80}]}
  objects: [{kind: NetworkPolicy, spec: {ingress: [{ports: [{port: sql}, {port: web, protocol: UDP}]}]}}]
  want: {NetworkPolicy: {Ingress: {Restricted: true, Allow: null}}}
  warns: [no tcp port named "sql", no udp port named "web"]
a policy that does not mean what it says:
  meta: {namespace: a}
  objects:
    - kind: NetworkPolicy
      metadata: {name: o, namespace: b}
      spec: {ingress: [{ports: [{endPort: 90}], from: [{podSelector: {matchLabels: {job-name: z}}}]}]}
  warns: [all namespaces of a stack as one, all ports are allowed, only Kubernetes adds the label job-name]
