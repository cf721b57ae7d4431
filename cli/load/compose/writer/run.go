package writer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/blkiodev"
	"github.com/docker/docker/api/types/container"

	"shoal/api/runspec"
	"shoal/internal/text/bytesize"
)

// run writes what Docker's service spec has no field for.
func (w *writer) run(t *tree, r *runspec.Spec) {
	if r == nil {
		return
	}
	t.add("pull_policy", r.Pull)
	t.add("platform", r.Platform)
	t.add("domainname", r.Domainname)
	t.add("mac_address", r.MacAddress)
	t.add("expose", r.ExposedPorts)
	t.add("privileged", r.Privileged)
	t.add("security_opt", r.SecurityOpt)
	t.add("runtime", r.Runtime)
	t.add("annotations", r.Annotations)
	t.add("storage_opt", r.StorageOpt)
	var tmpfs []string
	for _, target := range slices.Sorted(maps.Keys(r.Tmpfs)) {
		tmpfs = append(tmpfs, strings.TrimSuffix(target+":"+r.Tmpfs[target], ":"))
	}
	t.add("tmpfs", tmpfs)
	t.add("ipc", string(r.IpcMode))
	t.add("pid", string(r.PidMode))
	t.add("uts", string(r.UTSMode))
	t.add("userns_mode", string(r.UsernsMode))
	t.add("cgroup", string(r.CgroupnsMode))
	t.add("cgroup_parent", r.CgroupParent)
	t.add("post_start", hookTrees(r.PostStart))
	t.add("pre_stop", hookTrees(r.PreStop))
	for _, size := range []struct {
		key   string
		value int64
	}{{"shm_size", r.ShmSize}, {"mem_reservation", r.MemoryReservation}, {"memswap_limit", r.MemorySwap}} {
		switch {
		case size.value == -1:
			t.put(size.key, -1)
		case size.value != 0:
			t.put(size.key, bytesize.Exact(size.value))
		}
	}
	if r.MemorySwappiness != nil {
		t.put("mem_swappiness", *r.MemorySwappiness)
	}
	t.add("oom_kill_disable", r.OomKillDisable)
	t.add("cpu_shares", r.CPUShares)
	t.add("cpu_period", r.CPUPeriod)
	t.add("cpu_quota", r.CPUQuota)
	t.add("cpu_rt_period", r.CPURealtimePeriod)
	t.add("cpu_rt_runtime", r.CPURealtimeRuntime)
	t.add("cpuset", r.CpusetCpus)
	t.add("blkio_config", blkioTree(r.Resources))
	w.devices(t, r)
}

func (w *writer) devices(t *tree, r *runspec.Spec) {
	var devices []string
	for _, d := range r.Devices {
		devices = append(devices, fmt.Sprintf("%s:%s:%s", d.PathOnHost, d.PathInContainer, d.CgroupPermissions))
	}
	var requests []tree
	for _, d := range r.DeviceRequests {
		if d.Driver == "cdi" {
			devices = append(devices, d.DeviceIDs...)
			continue
		}
		requests = append(requests, requestTree(d))
	}
	t.add("devices", devices)
	t.add("device_cgroup_rules", r.DeviceCgroupRules)
	t.add("gpus", requests)
}

func requestTree(d container.DeviceRequest) (t tree) {
	t.add("driver", d.Driver)
	t.add("count", d.Count)
	t.add("device_ids", d.DeviceIDs)
	if len(d.Capabilities) > 0 {
		t.add("capabilities", d.Capabilities[0])
	}
	t.add("options", d.Options)
	return t
}

func hookTrees(hooks []runspec.Hook) (out []tree) {
	for _, h := range hooks {
		t := tree{{"command", h.Cmd}}
		t.add("user", h.User)
		t.add("privileged", h.Privileged)
		t.add("working_dir", h.WorkingDir)
		t.add("environment", environment(h.Env))
		out = append(out, t)
	}
	return out
}

func blkioTree(r runspec.Resources) (t tree) {
	t.add("weight", r.BlkioWeight)
	var weights []tree
	for _, d := range r.BlkioWeightDevice {
		weights = append(weights, tree{{"path", d.Path}, {"weight", d.Weight}})
	}
	t.add("weight_device", weights)
	t.add("device_read_bps", rates(r.BlkioDeviceReadBps))
	t.add("device_write_bps", rates(r.BlkioDeviceWriteBps))
	t.add("device_read_iops", rates(r.BlkioDeviceReadIOps))
	t.add("device_write_iops", rates(r.BlkioDeviceWriteIOps))
	return t
}

func rates(devices []blkiodev.ThrottleDevice) (out []tree) {
	for _, d := range devices {
		out = append(out, tree{{"path", d.Path}, {"rate", d.Rate}})
	}
	return out
}
