{{- include "postgres-ha.completeValues" . -}}
{{- $name := .Chart.Name -}}
services:
  # A client uses the proxy on its own node, which closes the connections to a lost primary.
  # A client of a lost proxy would wait for its response until the managers mark that node down.
  {{ $name }}:
    image: {{ .Values.image | quote }}
    command: [haproxy, -W, -db, -f, /etc/haproxy/primary.cfg]
    stop_signal: SIGUSR1
    configs: [{source: {{ $name }}-proxy, target: /etc/haproxy/primary.cfg}]
    networks: [default, {{ $name }}-cluster]
    {{- with .Values.proxy.port }}
    {{- if not (kindIs "string" .) }}
    {{- fail (printf "proxy.port needs an address: set 0.0.0.0:%v to open PostgreSQL to everybody, or 127.0.0.1:%[1]v for the nodes only" .) }}
    {{- end }}
    ports: [{{ printf "%s:5432" . | quote }}]
    {{- end }}
    # A hook that depends on the proxy gets the servers deployed too, and a failed install shows their logs.
    depends_on: { {{- $name }}-server: {condition: service_healthy}}
    x-traffic: prefer-node
    x-probes:
      # HAProxy takes a server for the primary until its first check.
      startup: {exec: [pg_isready, -h, 127.0.0.1], initial_delay: 1500ms, period: 1s, timeout: 10s, failure_threshold: 3600}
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
        # A server keeps its last address, because it leaves DNS before it has handed over.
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
