# Prometheus alert rules for the metrics served at --metrics-addr. Severity `page` needs immediate action; `warn` can
# wait for working hours. `runbook` is a link relative to the docs directory. The first two rules cover all that
# `shoal problems` lists; the others watch the daemons.
#
#   rule_files: [alerts.yaml]
groups:
  - name: shoal
    rules:
      - alert: ShoalCriticalProblem
        expr: "max by (kind, stack, object) (shoal_problems{severity=\"critical\"}) > 0"
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.object }} has the problem {{ $labels.kind }}'
          description: 'Run `shoal problems` to see the cause and the fix.'
          runbook: reference/monitoring.md#problems
      - alert: ShoalProblem
        expr: "max by (kind, stack, object) (shoal_problems{severity=\"warning\"}) > 0"
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: '{{ $labels.object }} has the problem {{ $labels.kind }}'
          description: 'Run `shoal problems` to see the cause and the fix.'
          runbook: reference/monitoring.md#problems
      - alert: ShoalNoLeader
        expr: shoal_raftstore_has_leader == 0
        for: 10s
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} has no leader; the cluster cannot be changed'
          description: 'Start the failed managers. If they are permanently lost, run `shoal recover` on the most up-to-date survivor.'
          runbook: disaster-recovery.md#recover-from-quorum-loss
      - alert: ShoalManyElections
        expr: increase(shoal_raftstore_leader_changes[1h]) > 3
        labels: {severity: warn}
        annotations:
          summary: '{{ $labels.instance }} saw {{ $value }} leader changes in the last hour'
          description: 'Check manager disks, and run `shoal doctor` to check the network.'
          runbook: administration.md#high-availability
      - alert: ShoalQuorumAtRisk
        expr: shoal_manager_quorum_margin <= 0 and shoal_manager_voters > 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'One more manager failure will lose quorum'
          description: 'Restart the failed manager, or demote it and promote another node.'
          runbook: disaster-recovery.md#replace-a-failed-manager
      - alert: ShoalStatesDiffer
        expr: shoal_manager_states_differ > 0
        labels: {severity: page}
        annotations:
          summary: 'The state of a manager differs from the leader'
          description: 'Demote the manager named in the log of the leader, then promote it again.'
          runbook: reference/monitoring.md#metrics
      - alert: ShoalFollowerIsBehind
        expr: shoal_raftstore_last_contact_seconds > 5 and shoal_raftstore_has_leader == 1
        for: 1m
        labels: {severity: warn}
        annotations:
          summary: '{{ $labels.instance }} has had no contact with the leader for {{ $value }} s'
          description: 'Run `shoal doctor` to check connectivity.'
          runbook: troubleshooting.md#a-node-is-down-or-cannot-join
      - alert: ShoalSlowDisk
        expr: histogram_quantile(0.99, rate(shoal_raftstore_append_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: 'Raft log writes on {{ $labels.instance }} take {{ $value }} s'
          description: 'Move the state directory to a faster or dedicated disk.'
          runbook: reference/monitoring.md#metrics
      - alert: ShoalDiskHangs
        expr: shoal_raftstore_appending_seconds > 2
        labels: {severity: page}
        annotations:
          summary: 'The disk of {{ $labels.instance }} is unresponsive'
          description: 'The manager steps down automatically. Repair the disk or replace the host.'
          runbook: disaster-recovery.md#replace-a-failed-manager
      - alert: ShoalSlowCommits
        expr: histogram_quantile(0.99, rate(shoal_raftstore_commit_seconds_bucket[5m])) > 0.5
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: 'Raft commits take {{ $value }} s'
          description: 'Check disk and network latency on the managers.'
          runbook: reference/monitoring.md#metrics
      - alert: ShoalDiskFills
        expr: shoal_raftstore_disk_free_bytes / shoal_raftstore_disk_bytes < 0.15
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: 'Less than 15% of the disk of {{ $labels.instance }} is free'
          description: 'Free disk space before changes are rejected.'
          runbook: troubleshooting.md#a-command-fails
      - alert: ShoalDiskNearlyFull
        expr: shoal_raftstore_disk_low == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'The disk of {{ $labels.instance }} is nearly full'
          description: 'Free disk space. Changes are rejected while this manager is the leader.'
          runbook: troubleshooting.md#a-command-fails
      - alert: ShoalLogFileGrows
        expr: shoal_raftstore_log_file_bytes > 4 * shoal_raftstore_snapshot_bytes + 1073741824
        for: 1h
        labels: {severity: warn}
        annotations:
          summary: 'The Raft log of {{ $labels.instance }} uses {{ $value }} bytes'
          description: 'Demote the manager and promote it again to recreate the file.'
          runbook: administration.md#high-availability
      - alert: ShoalLongFreeList
        expr: shoal_raftstore_free_list_bytes > 16777216
        for: 10m
        labels: {severity: warn}
        annotations:
          summary: 'The Raft log of {{ $labels.instance }} is mostly free pages'
          description: 'Demote the manager and promote it again to recreate the file.'
          runbook: administration.md#high-availability
      - alert: ShoalErrors
        expr: "sum(rate(shoal_api_requests_total{status=~\"5..\"}[5m])) / sum(rate(shoal_api_requests_total[5m])) > 0.01"
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: '{{ $value | humanizePercentage }} of API requests fail'
          description: 'Check the manager logs.'
          runbook: troubleshooting.md#a-command-fails
      - alert: ShoalSlowRequests
        expr: histogram_quantile(0.99, sum by (le, route) (rate(shoal_api_request_seconds_bucket[5m]))) > 1
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: '{{ $labels.route }} takes {{ $value }} s'
          description: 'Check Raft commit latency.'
          runbook: reference/monitoring.md#metrics
      - alert: ShoalLimitsReached
        expr: sum by (instance, reason) (rate(shoal_limit_rejected_total[5m])) > 1
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: '{{ $labels.instance }} is rejecting requests: {{ $labels.reason }}'
          description: 'The daemon log identifies the caller. See docs/reference/limits.md.'
          runbook: reference/monitoring.md#metrics
      - alert: ShoalWrongTokens
        expr: rate(shoal_ca_tokens_refused_total[5m]) * 60 > 20
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: 'Many join attempts use invalid tokens'
          description: 'Restrict access to 2377/tcp. If a token has leaked, run `shoal join-token --rotate worker` or `manager`.'
          runbook: security.md#join-tokens
      - alert: ShoalNodesVanished
        expr: shoal_dispatcher_brake == 1
        labels: {severity: page}
        annotations:
          summary: 'Rescheduling is suspended because many nodes are unreachable'
          description: 'Restore the network, or remove lost nodes with `shoal node rm --force NODE`.'
          runbook: troubleshooting.md#tasks-of-failed-nodes-are-not-rescheduled
      - alert: ShoalNodesComeAndGo
        expr: increase(shoal_dispatcher_nodes_down_total[1h]) > 5
        labels: {severity: warn}
        annotations:
          summary: 'Nodes were marked down {{ $value }} times in the last hour'
          description: 'Check node load, and run `shoal doctor`.'
          runbook: troubleshooting.md#a-node-is-down-or-cannot-join
      - alert: ShoalNodesAreSlow
        expr: shoal_dispatcher_silence_seconds > 5
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: 'Heartbeats from a node connected to {{ $labels.instance }} are late'
          description: 'Check for overload or packet loss with `shoal doctor`.'
          runbook: troubleshooting.md#a-node-is-down-or-cannot-join
      - alert: ShoalServiceOutOfMemory
        expr: max by (service) (increase(shoal_service_oom_kills_total[15m])) > 0
        for: 1m
        labels: {severity: warn}
        annotations:
          summary: 'A container of service {{ $labels.service }} ran out of memory'
          description: 'Run `shoal service failures --logs {{ $labels.service }}`.'
          runbook: troubleshooting.md#failure-history
      - alert: ShoalNetworkFills
        expr: shoal_allocator_addresses_used / shoal_allocator_addresses_usable > 0.8
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: 'Network {{ $labels.network }} is running out of addresses'
          description: 'Move services to a network with a larger subnet.'
          runbook: troubleshooting.md#a-task-does-not-start
      - alert: ShoalNetworkDrifts
        expr: increase(shoal_overlay_repairs_total[1h]) > 10
        labels: {severity: warn}
        annotations:
          summary: 'Network configuration on {{ $labels.instance }} needs frequent repair'
          description: 'Look for a conflicting firewall or network manager, and run `shoal doctor`.'
          runbook: troubleshooting.md#a-port-or-service-name-is-unreachable
      - alert: ShoalCertificateExpires
        expr: (shoal_pki_certificate_expiry_seconds - time()) / 86400 < 10 and increase(shoal_pki_renew_failures_total[1d]) > 0
        labels: {severity: page}
        annotations:
          summary: 'The certificate of {{ $labels.instance }} expires in {{ $value }} days and renewal is failing'
          description: 'Check the daemon log.'
          runbook: security.md#certificates
      - alert: ShoalGossipKeyIsOld
        expr: shoal_manager_gossip_key_age_seconds / 86400 > 14
        labels: {severity: warn}
        annotations:
          summary: 'The gossip key has not been rotated for {{ $value }} days'
          description: 'It should rotate weekly. Check the log of the leader.'
          runbook: security.md#security-model
      - alert: ShoalNoBackup
        expr: shoal_manager_backup_age_seconds > 7500
        labels: {severity: warn}
        annotations:
          summary: '{{ $labels.instance }} has not completed a backup for two hours'
          description: 'Check the daemon log, and run `shoal backup FILE`.'
          runbook: backups.md#back-up-the-state-to-a-file
      - alert: ShoalClocksDiffer
        expr: abs(shoal_manager_clock_offset_seconds) > 5
        labels: {severity: warn}
        annotations:
          summary: 'The clock of {{ $labels.manager }} is off by {{ $value }} s'
          description: 'Enable chrony or systemd-timesyncd.'
          runbook: troubleshooting.md#a-node-is-down-or-cannot-join
      - alert: ShoalClockIsWrong
        expr: abs(shoal_manager_clock_offset_seconds) > 60
        labels: {severity: page}
        annotations:
          summary: 'The clock of {{ $labels.manager }} is off by {{ $value }} s'
          description: 'Enable chrony or systemd-timesyncd. Clock skew can break certificate validation.'
          runbook: troubleshooting.md#a-node-is-down-or-cannot-join
      - alert: ShoalNoSession
        expr: shoal_session_open == 0
        for: 1m
        labels: {severity: warn}
        annotations:
          summary: '{{ $labels.instance }} is not connected to a manager'
          description: 'Run `shoal status` there, and check that the managers are reachable on 2377/tcp.'
          runbook: troubleshooting.md#a-node-is-down-or-cannot-join
      - alert: ShoalEngineAway
        expr: shoal_executor_engine_up == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'The Docker Engine on {{ $labels.instance }} is not responding'
          description: 'Run `systemctl status docker` there.'
          runbook: administration.md#failure-behavior
      - alert: ShoalLeaks
        expr: deriv(process_resident_memory_bytes[6h]) * 21600 > 268435456
        for: 1h
        labels: {severity: warn}
        annotations:
          summary: 'Memory use on {{ $labels.instance }} grew by 256 MiB in 6 hours'
          description: 'Save `/shoal/v1/debug/heap` from the socket for a bug report, then restart the daemon.'
          runbook: reference/monitoring.md#metrics
      - alert: ShoalFilesRunOut
        expr: process_open_fds / process_max_fds > 0.8
        for: 5m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} is running out of file descriptors'
          description: 'Check `shoal_limit_rejected_total`, and raise LimitNOFILE in the unit.'
          runbook: installation.md#configuration-file
      - alert: ShoalJobRunMissed
        expr: increase(shoal_cron_runs_total{state="missed"}[15m]) > 0
        for: 1m
        labels: {severity: warn}
        annotations:
          summary: 'A scheduled run of a job was missed'
          description: 'Run `shoal job ls` to find the job, then `shoal job history JOB`.'
          runbook: jobs.md#runs
