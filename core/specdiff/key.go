package specdiff

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/text/bytesize"
	"shoal/internal/text/lazyregexp"
)

const (
	containerPath = "TaskTemplate.ContainerSpec."
	imagePath     = containerPath + "Image"
	envPath       = containerPath + "Env"
	buildPath     = "Run.ImageID"
)

// composeKeys has the fields whose key is not their name in lower case. The longest match applies.
//
//nolint:gochecknoglobals // a constant table
var composeKeys = map[string]string{
	"Labels": "deploy.labels", "UpdateConfig": "deploy.update_config", "RollbackConfig": "deploy.rollback_config",
	"Mode": "deploy.mode", "Mode.Replicated": "deploy", "Mode.ReplicatedJob.MaxConcurrent": "deploy.x-job.parallelism",
	"Mode.ReplicatedJob.TotalCompletions": "deploy.x-job.completions",
	"EndpointSpec":                        "", "EndpointSpec.Mode": "deploy.endpoint_mode",

	"TaskTemplate": "", "TaskTemplate.Resources": "deploy.resources", "TaskTemplate.RestartPolicy": "deploy.restart_policy",
	"TaskTemplate.Placement": "deploy.placement", "TaskTemplate.Placement.MaxReplicas": "deploy.placement.max_replicas_per_node",
	"TaskTemplate.LogDriver": "logging", "TaskTemplate.LogDriver.Name": "logging.driver", "TaskTemplate.ForceUpdate": "restarts",

	"TaskTemplate.ContainerSpec": "", containerPath + "Mounts": "volumes", containerPath + "Groups": "group_add",
	containerPath + "Hosts": "extra_hosts", containerPath + "OpenStdin": "stdin_open", containerPath + "Privileges": "security_opt",
	containerPath + "DNSConfig.Nameservers": "dns", containerPath + "DNSConfig.Search": "dns_search", containerPath + "DNSConfig.Options": "dns_opt",

	"Run": "", buildPath: "build", "Run.Pull": "pull_policy", "Run.ExposedPorts": "expose", "Run.Binds": "x-shipped-files",
	"Run.IpcMode": "ipc", "Run.PidMode": "pid", "Run.UTSMode": "uts", "Run.CgroupnsMode": "cgroup", "Run.CpusetCpus": "cpuset",
	"Run.MemoryReservation": "mem_reservation", "Run.MemorySwap": "memswap_limit", "Run.MemorySwappiness": "mem_swappiness",
	"Run.CpuRealtimePeriod": "cpu_rt_period", "Run.CpuRealtimeRuntime": "cpu_rt_runtime", "Run.DeviceRequests": "gpus",
	"Run.Probes": "x-probes", "Run.Env": "x-environment", "Run.Mounts": "x-mounts", "Run.Volumes": "x-mounts.volumes", "Run.ExpandArgs": "x-expand-args",
	"Run.NonRoot": "x-non-root", "Run.FSGroup": "x-fs-group", "Run.CSI": "x-csi", "Run.Identity": "deploy.x-identity",
	"Run.InitContainers": "pre_start",

	"Autoscale": "deploy.x-autoscale", "Job": "deploy.x-job", "Routes": "x-route", "RouteOptions": "x-route-options",
	"Strategy.Canary": "deploy.update_config.x-canary", "Strategy.BlueGreen": "deploy.update_config.x-blue-green",
	"Endpoints": "x-endpoints", "Traffic": "x-traffic", "Rebalance": "x-shoal.rebalance",
	"NetworkPolicy.Ingress": "x-allow", "NetworkPolicy.Ingress.Allow": "x-allow",
	"NetworkPolicy.Egress": "x-allow-egress", "NetworkPolicy.Egress.Allow": "x-allow-egress",

	"Scheduling.NodeAffinity": "deploy.placement.x-node-affinity", "Scheduling.Affinity": "deploy.placement.x-affinity",
	"Scheduling.Tolerations": "deploy.placement.x-tolerate", "Scheduling.Disruption": "deploy.x-disruption",
	"Scheduling.Ordered": "deploy.x-order", "Scheduling.Priority": "deploy.x-priority",
	"Scheduling.ReplaceAfter": "deploy.x-on-lost.replace_after", "Scheduling.Partition": "deploy.update_config.x-partition",
	"Scheduling.UpdateRetries": "deploy.update_config.x-retries", "Scheduling.UpdatePercent": "deploy.update_config.x-parallelism",
	"Scheduling.Recreate": "deploy.update_config.x-recreate",
}

// composeNames does the same for names that have one key wherever they are. An empty key is left out.
//
//nolint:gochecknoglobals // a constant table
var composeNames = map[string]string{
	"Command": "entrypoint", "Args": "command", "Cmd": "command", "Env": "environment", "Dir": "working_dir",
	"NanoCPUs": "cpus", "MemoryBytes": "memory", "SizeBytes": "size", "CapabilityAdd": "cap_add", "CapabilityDrop": "cap_drop",
	"TargetPort": "target", "PublishedPort": "published", "PublishMode": "mode", "SecretName": "source", "ConfigName": "source",
	"SecretID": "version", "ConfigID": "version", "BindOptions": "bind", "VolumeOptions": "volume", "TmpfsOptions": "tmpfs",
	"NoCopy": "nocopy", "SpreadDescriptor": "", "Spec": "", "File": "",
}

var (
	wordBoundary = lazyregexp.New(`([a-z])([A-Z])`)
	durationKey  = lazyregexp.New(`(^|[._])(delay|window|monitor|interval|timeout|after)$|(grace_|start_|\.)period$`)
	sizeKey      = lazyregexp.New(`(^|[._])(memory|size|mem_reservation|memswap_limit)$`)
)

// InCompose returns a line of a service with the key and the unit that a compose file has.
func (l Line) InCompose() Line {
	key, isUserKey := composeKey(l.Path)
	l.Path = key
	if !isUserKey {
		l.Value = composeValue(key, l.Value)
	}
	return l
}

// InCompose is [Line.InCompose] for a field of a service.
func (f Field) InCompose() Field {
	convert := func(value *string) *string {
		if value == nil {
			return nil
		}
		return new(Line{Path: f.Path, Value: *value}.InCompose().Value)
	}
	return Field{Path: Line{Path: f.Path}.InCompose().Path, Old: convert(f.Old), New: convert(f.New)}
}

// composeKey translates a path. isUserKey means that it ends in a key of the user's, such as a label.
func composeKey(path string) (key string, isUserKey bool) {
	names := strings.Split(path, ".")
	keys, translated := longestKey(names)
	for i := translated; i < len(names); i++ {
		if i > 0 && isMap(names[i-1]) {
			keys = append(keys, names[i:]...)
			isUserKey = true
			break
		}
		keys = append(keys, composeName(names[i]))
	}
	return strings.Join(slices.DeleteFunc(keys, func(key string) bool { return key == "" }), "."), isUserKey
}

// longestKey returns the key for the longest start of a path that composeKeys has, and the length of that start.
func longestKey(names []string) (keys []string, length int) {
	for length = len(names); length > 0; length-- {
		field, index := cutIndex(strings.Join(names[:length], "."))
		if key, isKnown := composeKeys[field]; isKnown {
			return []string{key + index}, length
		}
	}
	return nil, 0
}

// cutIndex separates a final index such as "[2]".
func cutIndex(path string) (field, index string) {
	if i := strings.LastIndexByte(path, '['); i >= 0 && strings.HasSuffix(path, "]") {
		return path[:i], path[i:]
	}
	return path, ""
}

func composeName(name string) string {
	field, index := cutIndex(name)
	if key, isKnown := composeNames[field]; isKnown {
		return key + index
	}
	return strings.ToLower(wordBoundary.ReplaceAllString(field, "${1}_$2")) + index
}

func isMap(name string) bool {
	return slices.Contains([]string{"Labels", "Sysctls", "Options", "DriverOpts", "Annotations", "StorageOpt", "Tmpfs"}, name)
}

func composeValue(key, value string) string {
	number, err := strconv.ParseInt(value, 10, 64)
	switch {
	case err != nil || number <= 0:
		return value
	case strings.HasSuffix(key, ".cpus"):
		return strconv.FormatFloat(float64(number)/1e9, 'f', -1, 64)
	case sizeKey.MatchString(key):
		return bytesize.Exact(number)
	case durationKey.MatchString(key):
		return time.Duration(number).String()
	case strings.HasSuffix(key, ".mode"): // of a file
		return "0" + strconv.FormatInt(number, 8)
	}
	return value
}
