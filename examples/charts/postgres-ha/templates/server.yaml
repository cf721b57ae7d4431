{{- $name := .Chart.Name -}}
services:
  {{ $name }}-server:
    image: {{ .Values.image | quote }}
    command: [postgres-ha, serve]
    init: true
    shm_size: 256M
    environment:
      PEERS: {{ $name }}-peers
      DATABASE: {{ .Values.database | quote }}
      USERNAME: {{ .Values.username | quote }}
      PARAMETERS: {{ toJson (.Values.parameters | default dict) | quote }}
    secrets:
      - {source: {{ $name }}-password, target: password}
      {{- range list "superuser" "replication" "api" }}
      - {source: {{ $name }}-{{ . }}-password, target: {{ . }}-password}
      {{- end }}
    volumes: ["{{ $name }}-data:/data"]
    x-mounts:
      - {scratch: run, target: /run/postgresql, memory: true, size: 16M}
    # etcd has no passwords, so applications are not on this network.
    networks: [{{ $name }}-cluster]
    x-endpoints:
      {{ $name }}-peers: {headless: true, publish_not_ready: true}
    x-probes:
      readiness: {http: {port: 8009, path: /ready}, period: 2s, timeout: 5s}
    # The primary writes a checkpoint, and hands over before it stops.
    stop_grace_period: 5m
    deploy:
      replicas: {{ .Values.replicas }}
      x-identity: stable
      x-disruption: {max_unavailable: 1}
      resources: {{ toJson (.Values.resources | default dict) }}
      placement:
        constraints: {{ toJson (.Values.constraints | default list) }}
        x-affinity: [{apart: self}]

networks:
  {{ $name }}-cluster: {}

volumes:
  {{ $name }}-data:
    x-claim:
      {{- range $key, $value := .Values.storage }}
      {{ $key }}: {{ $value | quote }}
      {{- end }}
      per: replica
      access: single-writer
      owner: "5432:5432"
      on_node_loss: wait
      # A longer pause of the primary would cause a failover.
      quiesce: {pause_timeout: 8s}

secrets:
  {{ $name }}-password:
    content: {{ .Values.password | default (include "postgres-ha.password" (list . (print $name "-password"))) | quote }}
  {{- $superuser := include "postgres-ha.password" (list . (print $name "-superuser-password")) }}
  {{ $name }}-superuser-password:
    content: {{ $superuser | quote }}
  {{ $name }}-pgpass:
    content: {{ print "*:*:*:postgres:" $superuser | quote }}
  {{- range list "replication" "api" }}
  {{ $name }}-{{ . }}-password:
    content: {{ include "postgres-ha.password" (list $ (print $name "-" . "-password")) | quote }}
  {{- end }}
