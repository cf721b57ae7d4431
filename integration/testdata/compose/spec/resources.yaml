# What a container may use of its host.
services:
  old-words:
    image: web:1
    cpu_shares: 512
    cpu_period: 100000
    cpu_quota: 50000
    cpuset: "0"
    mem_limit: 96m
    mem_reservation: 32m
    memswap_limit: 128m
    mem_swappiness: 10
    oom_kill_disable: true
    pids_limit: 50
    shm_size: 8m
    cgroup_parent: /shoal-compose
    tmpfs: ["/scratch:size=2m,mode=0700"]
    sysctls: [net.ipv4.ip_unprivileged_port_start=80]
    devices: ["/dev/full:/dev/nothing:r", {source: /dev/zero, target: /dev/naught, permissions: rw}]
    device_cgroup_rules: ["c 1:3 rwm"]
    blkio_config:
      device_read_bps: [{path: /dev/loop0, rate: 12mb}]
      device_write_bps: [{path: /dev/loop0, rate: 1024k}]
      device_read_iops: [{path: /dev/loop0, rate: 120}]
      device_write_iops: [{path: /dev/loop0, rate: 30}]
  new-words:
    image: web:1
    deploy:
      resources:
        limits: {cpus: "0.5", memory: 64M, pids: 40}
        reservations: {cpus: "0.01", memory: 8M}
x-expect:
  old-words:
    prints:
      cat /sys/fs/cgroup/cpu/cpu.shares: "512"
      cat /sys/fs/cgroup/cpu/cpu.cfs_quota_us: "50000"
      cat /sys/fs/cgroup/cpuset/cpuset.cpus: "0"
      cat /sys/fs/cgroup/memory/memory.limit_in_bytes: "100663296"
      cat /sys/fs/cgroup/memory/memory.swappiness: "10"
      cat /sys/fs/cgroup/memory/memory.oom_control: oom_kill_disable 1
      cat /sys/fs/cgroup/pids/pids.max: "50"
      cat /sys/fs/cgroup/blkio/blkio.throttle.read_bps_device: "12582912"
      cat /sys/fs/cgroup/blkio/blkio.throttle.write_iops_device: "30"
      cat /sys/fs/cgroup/devices/devices.list: "c 1:3 rwm"
      cat /proc/sys/net/ipv4/ip_unprivileged_port_start: "80"
      cat /proc/mounts: "shm /dev/shm tmpfs rw,nosuid,nodev,noexec,relatime,size=8192k"
    files: {/scratch: "0700 0:0"}
    # Newer kernels ignore the soft limit of cgroup v1, so only the engine can confirm it.
    inspect: {HostConfig.MemoryReservation: 33554432, HostConfig.MemorySwap: 134217728, HostConfig.CgroupParent: /shoal-compose}
  new-words:
    prints:
      cat /sys/fs/cgroup/cpu/cpu.cfs_quota_us: "50000"
      cat /sys/fs/cgroup/memory/memory.limit_in_bytes: "67108864"
      cat /sys/fs/cgroup/pids/pids.max: "40"
