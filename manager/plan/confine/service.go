package confine

import (
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/jobspec"
	"shoal/api/rollout"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	// cpuShares is an eighth of the default. With less, a busy host would fail the clone's health checks.
	cpuShares = 128
	// oomScore makes the kernel kill the clone's processes first.
	oomScore = 1000
)

// Obstacle returns why a service cannot be confined, as the rest of a sentence that begins with "it", or "".
func Obstacle(s stackspec.Service) string {
	run := query.Deref(s.Run)
	switch {
	case runspec.OnHostNetwork(s.TaskTemplate.Networks):
		return "uses the host's network"
	case run.PidMode.IsHost(), run.IpcMode.IsHost(), run.UTSMode.IsHost(), run.UsernsMode.IsHost():
		return "shares a namespace with the host"
	case run.CSI != nil:
		return "is a CSI driver"
	}
	main := runspec.NewContainer("", query.Deref(s.TaskTemplate.ContainerSpec), nil, s.Run)
	for _, c := range slices.Concat([]runspec.Container{main}, run.InitContainers, run.Sidecars) {
		hasPrivilegedHook := slices.ContainsFunc(slices.Concat(c.PostStart, c.PreStop), func(h runspec.Hook) bool { return h.Privileged })
		if c.Privileged || hasPrivilegedHook {
			return "is privileged"
		}
		if i := slices.IndexFunc(c.Spec.CapabilityAdd, reachesHost); i >= 0 {
			return "has the capability " + c.Spec.CapabilityAdd[i]
		}
	}
	return ""
}

// reachesHost reports whether a capability has an effect outside the namespaces of its container.
func reachesHost(capability string) bool {
	return slices.Contains([]string{
		"ALL", "AUDIT_CONTROL", "BPF", "DAC_READ_SEARCH", "MAC_ADMIN", "MAC_OVERRIDE", "PERFMON",
		"SYS_ADMIN", "SYS_BOOT", "SYS_MODULE", "SYS_RAWIO", "SYS_TIME", "SYSLOG",
	}, strings.TrimPrefix(strings.ToUpper(capability), "CAP_"))
}

// Check refuses a service of a clone that is not confined. Its networks have their names.
func Check(v *state.View, c *state.Clone, s stackspec.Service) error {
	r := New(v, c)
	if reason := Obstacle(s); reason != "" {
		return apierr.Conflict("stack %s is a clone, and the service cannot be confined, because it %s", c.Stack, reason)
	}
	if state.SameJSON(r.service(s), s) {
		return nil
	}
	details := ""
	if notes := r.Notes(); len(notes) > 0 {
		details = " (" + strings.Join(notes, "; ") + ")"
	}
	return apierr.Conflict(`stack %s is a clone, and this change would not keep it confined%s: change its files, and run "shoal deploy %[1]s"`, c.Stack, details)
}

// service returns a confined copy that shares nothing that it changes.
func (r *Rules) service(s stackspec.Service) stackspec.Service {
	routes := r.routes(s)
	s.Name = r.name(s.Name)
	s.Routes = routes
	s.RouteOptions = nil
	s.Run = new(query.Deref(s.Run))
	s.TaskTemplate.ContainerSpec = new(query.Deref(s.TaskTemplate.ContainerSpec))
	r.turnOffAutomation(&s)
	r.label(&s)
	r.disconnect(&s)
	r.confineContainers(&s)
	r.confineMounts(&s)
	r.renameValues(s.TaskTemplate.ContainerSpec)
	r.renamePeers(&s)
	return s
}

// label also removes the labels that are settings, and those by which proxies outside shoal find their backends.
func (r *Rules) label(s *stackspec.Service) {
	mark := func(labels map[string]string) map[string]string {
		labels = r.labels(labels)
		maps.DeleteFunc(labels, func(key, _ string) bool { return isRouteLabel(key) })
		for _, key := range []string{assignment.SocketLabel, autoscale.Label, jobspec.Label, rollout.CanaryLabel, rollout.BlueGreenLabel} {
			delete(labels, key)
		}
		labels[stackspec.CloneLabel] = r.clone.Source
		return labels
	}
	s.Labels = mark(s.Labels)
	c := s.TaskTemplate.ContainerSpec
	c.Labels = mark(c.Labels)
	c.Labels[volumespec.LabelBackup] = "false"
	if r.clone.IsTemporary() {
		c.Labels[volumespec.LabelSnapshot] = "false"
	}
}

func (r *Rules) turnOffAutomation(s *stackspec.Service) {
	stored := asStored(*s)
	if stored.AutoscalePolicy().Applies() {
		r.note(s.Name, "autoscaling is off")
		s.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(1))} // it may be asleep
	}
	if s.ImageUpdate != nil && s.ImageUpdate.Mode == api.ImageUpdateAuto {
		r.note(s.Name, "image updates are off")
	}
	s.Job = r.view.JobPolicy(stored)
	if s.Job.Scheduled() && !s.Job.IsManual() {
		r.note(s.Name, `its schedule is off; "shoal job run %s" runs it`, s.Name)
		s.Job = manual(*s.Job)
	}
	s.Autoscale = nil
	s.ImageUpdate = nil
	s.Strategy = nil
	s.Traffic = nil
}

func asStored(s stackspec.Service) *state.Service {
	stored := &state.Service{Spec: s.ServiceSpec}
	stored.SetSettings(s.Settings)
	return stored
}

// manual keeps only the options of a run.
func manual(p jobspec.Policy) *jobspec.Policy {
	return &jobspec.Policy{
		Cron: []string{jobspec.Manual}, Retries: p.Retries, Backoff: p.Backoff, MaxBackoff: p.MaxBackoff,
		Deadline: p.Deadline, TTL: p.TTL, SharedRetries: p.SharedRetries,
	}
}

// confineContainers takes the devices of the host away, and makes the tasks yield to all others.
func (r *Rules) confineContainers(s *stackspec.Service) {
	confine := func(c *swarm.ContainerSpec, resources *runspec.Resources) {
		if len(resources.Devices)+len(resources.DeviceCgroupRules)+len(resources.DeviceRequests) > 0 {
			r.note(s.Name, "it has no devices")
		}
		resources.Devices = nil
		resources.DeviceCgroupRules = nil
		resources.DeviceRequests = nil
		resources.CgroupParent = ""
		resources.CPURealtimePeriod = 0
		resources.CPURealtimeRuntime = 0
		resources.OomKillDisable = false
		resources.CPUShares = cpuShares
		c.OomScoreAdj = oomScore
	}
	confine(s.TaskTemplate.ContainerSpec, &s.Run.Resources)
	s.Run.InitContainers = slices.Clone(s.Run.InitContainers)
	s.Run.Sidecars = slices.Clone(s.Run.Sidecars)
	for _, containers := range [][]runspec.Container{s.Run.InitContainers, s.Run.Sidecars} {
		for i := range containers {
			confine(&containers[i].Spec, &containers[i].Resources)
		}
	}
	if resources := query.Deref(s.TaskTemplate.Resources); len(query.Deref(resources.Reservations).GenericResources) > 0 {
		r.note(s.Name, "it has no devices")
		resources.Reservations = &swarm.Resources{NanoCPUs: resources.Reservations.NanoCPUs, MemoryBytes: resources.Reservations.MemoryBytes}
		s.TaskTemplate.Resources = &resources
	}
	driver := query.Deref(s.TaskTemplate.LogDriver).Name
	if !isLocalLogDriver(driver) {
		r.note(s.Name, "its logs do not go to the driver %s", driver)
		s.TaskTemplate.LogDriver = nil
	}
}

func isLocalLogDriver(name string) bool {
	return slices.Contains([]string{"", "json-file", "local", "none"}, name)
}

// renameValues leaves the references to external secrets and configs, which a task can only read.
func (r *Rules) renameValues(c *swarm.ContainerSpec) {
	rename := func(kind query.ValueKind, declared []string, id, name string) (newID, newName string) {
		own := r.name(name)
		isCopied := slices.Contains(declared, name) || query.Deref(kind.Newest(r.view, own)).Spec.Labels[stackspec.Label] == r.clone.Stack
		if own == name || !isCopied {
			return id, name
		}
		return own, own
	}
	c.Secrets = slices.Clone(c.Secrets)
	for i, ref := range c.Secrets {
		c.Secrets[i] = new(*ref)
		c.Secrets[i].SecretID, c.Secrets[i].SecretName = rename(query.SecretValue, r.secrets, ref.SecretID, ref.SecretName)
	}
	c.Configs = slices.Clone(c.Configs)
	for i, ref := range c.Configs {
		c.Configs[i] = new(*ref)
		c.Configs[i].ConfigID, c.Configs[i].ConfigName = rename(query.ConfigValue, r.configs, ref.ConfigID, ref.ConfigName)
	}
}

// renamePeers removes the dependencies on services that the clone lacks, and the affinities to them.
func (r *Rules) renamePeers(s *stackspec.Service) {
	isAbsent := func(name string) bool { return !r.isMember(name) || slices.Contains(r.leftOut, r.name(name)) }
	var dependencies []api.Dependency
	for _, d := range s.DependsOn {
		if !isAbsent(d.Service) {
			d.Service = r.name(d.Service)
			dependencies = append(dependencies, d)
		}
	}
	s.DependsOn = dependencies

	policy := query.Deref(s.Scheduling)
	terms := policy.Affinity
	policy.Affinity = nil
	for _, term := range terms {
		term.Services = slices.DeleteFunc(slices.Clone(term.Services), isAbsent)
		for i, name := range term.Services {
			term.Services[i] = r.name(name)
		}
		if len(term.Services) > 0 {
			policy.Affinity = append(policy.Affinity, term)
		}
	}
	policy.Disruption = nil // it would block the drain of a node
	policy.Partition = 0
	policy.Priority = -schedspec.MaxPriority
	s.Scheduling = &policy
}

// reduce gives a service one replica. That confines nothing, so users can scale it afterwards.
func (r *Rules) reduce(s *stackspec.Service) {
	one := swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(uint64(1))}}
	switch old := r.view.ServiceByName(s.Name); {
	case slices.Contains(r.clone.Completed, s.Name) && s.Mode.Replicated != nil:
		s.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{MaxConcurrent: new(uint64(1)), TotalCompletions: new(uint64(1))}}
		s.UpdateConfig = nil
		s.RollbackConfig = nil
	case s.Mode.Global != nil && old != nil && old.Spec.Mode.Global != nil:
	case s.Mode.Global != nil && old != nil:
		s.Mode = one
	case r.replicasHaveOwnData(s):
	case s.Mode.Global != nil, query.Deref(query.Deref(s.Mode.Replicated).Replicas) > 1:
		s.Mode = one
	}
}

func (r *Rules) replicasHaveOwnData(s *stackspec.Service) bool {
	return s.Run.Identity != "" || slices.ContainsFunc(binding.DataMounts(r.view, &s.ServiceSpec), func(m binding.Mount) bool {
		isPerReplica := query.Deref(r.view.VolumeClaim(m.Source)).Spec.Per == volumespec.PerReplica
		count := len(m.Volumes(r.view, &s.ServiceSpec))
		isOfOtherReplica := m.Anonymous && r.view.VolumeOfSlot(m.Source, s.Name+".1") == nil
		isOfNode := s.Mode.Global != nil && count > 0
		return isPerReplica || count > 1 || isOfOtherReplica || isOfNode
	})
}
