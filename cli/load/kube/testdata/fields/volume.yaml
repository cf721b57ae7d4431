scratch volumes and mounts:
  pod: {volumes: [{name: v, emptyDir: {medium: Memory, sizeLimit: 8M}}]}
  container: {volumeMounts: [{name: v, mountPath: /a, subPath: $(A), readOnly: true}, {name: v, mountPath: /b, subPathExpr: $(A)}]}
  want:
    Run:
      Volumes: [{Name: v, Scratch: {Memory: true, Size: 8e6}}]
      Mounts:
        - {Volume: v, Target: /a, Subpath: $(A), ExpandSubpath: null, ReadOnly: true}
        - {Volume: v, Target: /b, Subpath: $(A), ExpandSubpath: true, ReadOnly: null}
ephemeral:
  pod: {volumes: [{name: v, ephemeral: {volumeClaimTemplate: {spec: {storageClassName: fast}}}}]}
  container: &mounted {volumeMounts: [{name: v, mountPath: /v}]}
  want: {Run: {Volumes: [{Scratch: {}}]}}
  warns: ["volumeClaimTemplate: no effect"]
a host path that must exist:
  pod: {volumes: [{name: v, hostPath: {path: /srv, type: Directory}}]}
  container: {volumeMounts: [{name: v, mountPath: /v, mountPropagation: HostToContainer}]}
  want: {Container: {Mounts: [{Type: bind, Source: /srv, BindOptions: {Propagation: rslave}}]}, Run: {Binds: null}}
nfs:
  pod: {volumes: [{name: v, nfs: {server: nas, path: /e, readOnly: true}}]}
  container: *mounted
  want: {Container: {Mounts: [{ReadOnly: true, VolumeOptions: {DriverConfig: {Options: {type: nfs, o: "addr=nas,ro", device: ":/e"}}}}]}}

files of a Secret:
  objects: [&secret {kind: Secret, stringData: {a: a, b: b, unlisted: c}}]
  pod:
    volumes:
      - name: v
        secret: {secretName: o, defaultMode: 0440, optional: true,
          items: &items [{key: a, path: d/a, mode: 0400}, {key: b, path: e}, {key: absent, path: f}]}
  container: *mounted
  want: &secretFiles
    Run: {Volumes: [{Directory: {Files: [{Path: d/a, Mode: 0400, Secret: /.shoal/secrets/s_o.a}, {Path: e, Mode: 0440}]}}]}
a projected Secret:
  objects: [*secret]
  pod: {volumes: [{name: v, projected: {defaultMode: 0440, sources: [{secret: {name: o, optional: true, items: *items}}]}}]}
  container: *mounted
  want: *secretFiles
files of a ConfigMap:
  objects: [&config {kind: ConfigMap, data: {a: a, unlisted: c}, binaryData: {b: AA==}}]
  pod: {volumes: [{name: v, configMap: {name: o, defaultMode: 0440, optional: true, items: *items}}]}
  container: *mounted
  want: &configFiles
    Run: {Volumes: [{Directory: {Files: [{Path: d/a, Mode: 0400, Config: /.shoal/configs/s_o.a}, {Path: e, Mode: 0440}]}}]}
    Stack: {Configs: [{Data: YQ==}, {Data: AA==}]}
a projected ConfigMap:
  objects: [*config]
  pod: {volumes: [{name: v, projected: {defaultMode: 0440, sources: [{configMap: {name: o, optional: true, items: *items}}]}}]}
  container: *mounted
  want: *configFiles
files with fields:
  pod:
    volumes:
      - name: v
        downwardAPI:
          defaultMode: 0440
          items: &fields
            - {path: a, mode: 0400, fieldRef: {fieldPath: metadata.labels}}
            - {path: b, resourceFieldRef: {containerName: c, resource: requests.cpu}}
  container: *mounted
  want: &fieldFiles
    Run: {Volumes: [{Directory: {Files: [{Path: a, Mode: 0400, Content: app="x"}, {Path: b, Mode: 0440, Content: "0"}]}}]}
projected fields:
  pod: {volumes: [{name: v, projected: {defaultMode: 0440, sources: [{downwardAPI: {items: *fields}}]}}]}
  container: *mounted
  want: *fieldFiles

claim:
  objects: [{kind: PersistentVolumeClaim, spec: {accessModes: [ReadWriteMany],
    storageClassName: fast, resources: {requests: {storage: 2G}}}}]
  pod: &claimed {volumes: [{name: v, persistentVolumeClaim: {claimName: o, readOnly: true}}]}
  container: *mounted
  want:
    Stack: {Claims: [{Name: s_o, Access: many, Class: fast, Size: 2e9}]}
    Container: {Mounts: [{Source: s_o}]}
    Run: {Mounts: [{ReadOnly: true}]}
a claim without a class: {objects: [{kind: PersistentVolumeClaim, spec: {storageClassName: ""}}], warns: [the default class]}
a local provisioner:
  objects: [{kind: PersistentVolumeClaim, spec: {storageClassName: o}}, {kind: StorageClass, provisioner: rancher.io/local-path}]
  want: {Stack: {Claims: [{Class: local}]}}
a claim template hides a volume, and is retained:
  kinds: [StatefulSet]
  spec: {volumeClaimTemplates: [{metadata: {name: v}}]}
  pod: {volumes: [{name: v, emptyDir: {}}]}
  container: *mounted
  want: {Container: {Mounts: [{Source: s_v-x}]}, Stack: {Claims: [{Per: replica, OnDelete: null, OnScaleDown: null}]}}
claims that are deleted:
  kinds: [StatefulSet]
  spec: {volumeClaimTemplates: [{metadata: {name: v}}], persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}}
  container: *mounted
  want: {Stack: {Claims: [{OnDelete: delete, OnScaleDown: delete}]}}
  warns: [whenScaled, whenDeleted]
a matching volume:
  objects:
    - kind: PersistentVolumeClaim
      spec: {accessModes: [ReadWriteOnce], storageClassName: a, resources: {requests: {storage: 1G}}, selector: {matchLabels: {a: b}}}
    - kind: PersistentVolume
      spec: {accessModes: [ReadWriteOnce], storageClassName: a, capacity: {storage: 1G}, hostPath: {path: /other}}
    - kind: PersistentVolume
      metadata: {name: p, labels: {a: b}}
      spec: {accessModes: [ReadWriteOnce], storageClassName: a, capacity: {storage: 2G}, local: {path: /srv},
        nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [h1]}]}]}}}
  pod: {<<: *claimed, securityContext: {fsGroup: 1}}
  container: *mounted
  want: {Container: {Mounts: [{Type: bind, Source: /srv}]}, Scheduling: {NodeAffinity: [{Constraints: [node.hostname == h1]}]}}
  warns: ["fsGroup: no effect on the local volume v", "PersistentVolume o: no effect"]
a volume by name:
  objects:
    - {kind: PersistentVolumeClaim, spec: {volumeName: p}}
    - &other {kind: PersistentVolume, spec: {hostPath: {path: /other}}}
    - {kind: PersistentVolume, metadata: {name: p}, spec: {nfs: {server: nas, path: /e}, mountOptions: [soft]}}
  pod: *claimed
  container: *mounted
  want: {Container: {Mounts: [{VolumeOptions: {DriverConfig: {Options: {o: "addr=nas,soft"}}}}]}}
  warns: ["PersistentVolume o: no effect"]
a reserved volume:
  objects:
    - {kind: PersistentVolumeClaim}
    - *other
    - {kind: PersistentVolume, metadata: {name: p}, spec: {hostPath: {path: /srv}, claimRef: {kind: PersistentVolumeClaim, name: o}}}
  pod: *claimed
  container: *mounted
  want: {Container: {Mounts: [{Source: /srv}]}}
  warns: ["PersistentVolume o: no effect", each node has its own directory]
