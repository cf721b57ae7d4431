# Settings of the shoal daemon. The keys are the flags of `shoal daemon`, and a flag overrides its key.
# Apply changes with `systemctl restart shoal`; containers keep running.

# Members of this group have root access to the cluster. "" allows only root.
#group: docker

# Extra names in this manager's certificate, for clients that connect through a tunnel or load balancer.
#tls-san: [localhost, cluster.example.com]

# Serve /metrics and the health checks. Off by default.
#metrics-addr: 127.0.0.1:9323

# Serve the web dashboard over HTTPS. Off by default. Without ui-cert and ui-key, the certificate is self-signed.
#ui-addr: 0.0.0.0:9443
#ui-host: [shoal.example.com]
#ui-cert: /etc/shoal/ui.crt
#ui-key: /etc/shoal/ui.key

# Unlock this manager automatically. Off by default.
#unlock-key-file: /etc/shoal/unlock.key

# Memory for the host, which tasks cannot reserve. None by default.
#reserve-memory: 512M

# Remove the build cache and old images below this percentage of free disk space. 0 turns it off.
#image-gc-free: 15

# Remove images that no revision has used for this long. 0 turns it off, and so does image-gc-free: 0.
#image-expiry: 72h

# Keep the logs of removed tasks for this long, within this much disk space. 0 deletes them.
#log-retention: 7d
#log-max-size: 1G

#log-level: info
#log-format: text
#election-timeout: 500ms
#disk-timeout: 5s

# Set these before `shoal init` or `shoal join`.
#state-dir: /var/lib/shoal
#socket: /run/shoal/shoal.sock
#engine: unix:///var/run/docker.sock
#gossip-port: 7946
#listen-addr: 0.0.0.0:2377
#advertise-addr: eth0
