package validate

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/core/labelcheck"
	"shoal/manager/plan/query"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// ServiceWarnings names the settings of a valid spec that have no effect.
func ServiceWarnings(spec *swarm.ServiceSpec) (warnings []string) {
	ignored := func(format string, args ...any) {
		warnings = append(warnings, "service "+spec.Name+": "+fmt.Sprintf(format, args...))
	}
	for _, preference := range query.Deref(spec.TaskTemplate.Placement).Preferences {
		if d := query.Deref(preference.Spread).SpreadDescriptor; !scheduler.SpreadsBy(d) {
			ignored("the preference spread=%q has no effect: use node.labels.KEY or engine.labels.KEY; tasks are spread across nodes by default", d)
		}
	}
	for i, n := range spec.TaskTemplate.Networks {
		if len(n.DriverOpts) > 0 {
			ignored("TaskTemplate.Networks[%d].DriverOpts has no effect: set options on the network, or sysctls on the service", i)
		}
	}
	if unusedSocketLabel(spec.TaskTemplate.ContainerSpec) {
		ignored("the label %s has no effect: mount /var/run/docker.sock itself, not its directory", assignment.SocketLabel)
	} else if dir := socketDirectory(spec.TaskTemplate.ContainerSpec); dir != "" {
		ignored("docker.sock in the mounted directory %s reaches only the node's engine: to see the cluster, mount /var/run/docker.sock itself", dir)
	}
	c := query.Deref(spec.TaskTemplate.ContainerSpec)
	for i, line := range c.Hosts {
		if len(strings.Fields(line)) < 2 {
			ignored(`Hosts[%d] %q has no effect: use "IP NAME [ALIAS...]"`, i, line)
		}
	}
	targets, _ := fileTargets(&c) // the spec is valid
	for _, t := range targets {
		if t.mode != t.mode.Perm() {
			ignored("%s.File.Mode %#o is applied as %#o: write modes in octal, such as 0440", t.field, uint32(t.mode), uint32(t.mode.Perm()))
		}
	}
	return warnings
}

// LabelWarnings names the misspelled and misplaced labels of a spec. The loaders of stacks report
// them with their lines instead.
func LabelWarnings(spec *api.ServiceSpec) (warnings []string) {
	c := query.Deref(spec.TaskTemplate.ContainerSpec)
	format := labelcheck.Format{
		labelcheck.Service:   {Name: "--label or deploy.labels", Labels: spec.Labels},
		labelcheck.Container: {Name: "--container-label or labels", Labels: c.Labels},
		labelcheck.Volume:    {Name: "the volume-label option of --mount, or the volume's labels"},
	}
	check := func(kind string, place labelcheck.Place, labels map[string]string) {
		for _, f := range format.Check(place, labels) {
			warnings = append(warnings, fmt.Sprintf("service %s: the %s %.100q is ignored; %s", spec.Name, kind, f.Key, f.Advice))
		}
	}
	check("label", labelcheck.Service, spec.Labels)
	check("container label", labelcheck.Container, c.Labels)
	check("annotation", labelcheck.Other, query.Deref(spec.Run).Annotations)
	for _, m := range c.Mounts {
		check("volume label", labelcheck.Volume, query.Deref(m.VolumeOptions).Labels)
	}
	return warnings
}

// SwarmWarnings names the settings that spec changes and that are stored without effect.
func SwarmWarnings(old, spec swarm.Spec) (warnings []string) {
	keepTuning(old, &spec)
	for _, f := range []struct {
		changed      bool
		name, reason string
	}{
		{
			spec.Dispatcher != old.Dispatcher && spec.Dispatcher.HeartbeatPeriod < state.DefaultHeartbeat, "Dispatcher.HeartbeatPeriod",
			"with a period of up to 5s, a node is down after 8 s without a heartbeat",
		},
		{!reflect.DeepEqual(spec.TaskDefaults, old.TaskDefaults), "TaskDefaults.LogDriver", "set the log driver of each service, or log-driver in daemon.json"},
		{spec.Raft.SnapshotInterval != old.Raft.SnapshotInterval, "Raft.SnapshotInterval", "snapshots follow the size of the log"},
		{query.Deref(spec.Raft.KeepOldSnapshots) != query.Deref(old.Raft.KeepOldSnapshots), "Raft.KeepOldSnapshots", "use backups to keep earlier states"},
		{spec.Raft.LogEntriesForSlowFollowers != old.Raft.LogEntriesForSlowFollowers, "Raft.LogEntriesForSlowFollowers", "slow followers receive a snapshot"},
		{spec.Raft.ElectionTick != old.Raft.ElectionTick, "Raft.ElectionTick", "use 'shoal daemon --election-timeout'"},
		{spec.Raft.HeartbeatTick != old.Raft.HeartbeatTick, "Raft.HeartbeatTick", "use 'shoal daemon --election-timeout'"},
	} {
		if f.changed {
			warnings = append(warnings, f.name+" is stored but has no effect: "+f.reason)
		}
	}
	return warnings
}
