x-roach: &roach
  image: web:1
  networks: {db: {aliases: [roach]}}
  deploy: {endpoint_mode: dnsrr, placement: {preferences: [{spread: node.labels.zone}]}}
services:
  roach-0: {<<: *roach, hostname: roach-0, volumes: ["roach-0:/cockroach"]}
  roach-1: {<<: *roach, hostname: roach-1, volumes: ["roach-1:/cockroach"]}
  roach-2: {<<: *roach, hostname: roach-2, volumes: ["roach-2:/cockroach"]}
  init: {image: "web:1", command: [/bin/echo, "Cluster successfully initialized"], networks: [db], deploy: {mode: replicated-job}}
  lb: {image: "web:1", ports: ["18240:8080"], networks: [db]}
networks: {db: {driver_opts: {com.docker.network.driver.mtu: "1400"}}}
volumes: {roach-0: , roach-1: , roach-2: }
x-expect:
  roach-0: {inspect: {Config.Hostname: roach-0}, reaches: [roach, roach-1, roach-2], prints: {cat /sys/class/net/eth0/mtu: "1400"}}
  roach-1: {}
  roach-2: {}
  init: {logs: Cluster successfully initialized}
  lb: {answers: [18240], reaches: [roach]}
