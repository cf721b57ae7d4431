{{- $name := .Chart.Name -}}
services:
  # A client uses the proxy on its own node, which closes the connections to a lost primary.
  # A client of a lost proxy would wait for its response until TCP gives up.
  {{ $name }}:
    image: {{ .Values.image | quote }}
    command: [haproxy, -W, -db, -f, /etc/haproxy/primary.cfg]
    stop_signal: SIGUSR1
    configs: [{source: {{ $name }}-proxy, target: /etc/haproxy/primary.cfg}]
    networks: [default, {{ $name }}-cluster]
    {{- with .Values.proxy.port }}
    ports: ["{{ . }}:5432"]
    {{- end }}
    x-traffic: prefer-node
    x-probes:
      startup: {http: {port: 8404, path: /primary}, period: 500ms, failure_threshold: 7200}
    deploy:
      mode: global
      update_config: {order: start-first, x-parallelism: 25%}
      placement:
        constraints: {{ toJson (.Values.proxy.constraints | default list) }}

configs:
  {{ $name }}-proxy:
    content: |
      global
        fd-hard-limit 16384
        nbthread 2
      resolvers cluster
        parse-resolv-conf
        # A server keeps its last address, because it may be the primary although shoal has lost its node.
        hold nx 24d
        hold refused 24d
        hold timeout 24d
        hold other 24d
      defaults
        timeout connect 2s
        # Sessions may be idle for days. Keepalives find the clients that are gone.
        timeout client 24d
        timeout server 24d
        option clitcpka
        clitcpka-idle 60s
        clitcpka-intvl 10s
        timeout check 2s
      listen primary
        bind :5432
        option httpchk GET /primary
        http-check disable-on-404
        option redispatch 1
        default-server check port 8009 inter 500ms rise 1 fall 4 on-marked-down shutdown-sessions
        default-server resolvers cluster resolve-prefer ipv4 init-addr none
        {{- /* All possible servers, so that scaling needs no new proxies. */}}
        {{- range until 9 }}
        server server-{{ . }} {{ $name }}-server-{{ . }}.{{ $name }}-peers.{{ $.Release.Name }}.svc.cluster.local:5432
        {{- end }}
      frontend status
        mode http
        bind :8404
        monitor-uri /primary
        monitor fail if { nbsrv(primary) ne 1 }
