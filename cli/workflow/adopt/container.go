package adopt

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
)

// adoption is one service on its way.
type adoption struct {
	project   Project
	key       string // of the service in the project's files
	container container.InspectResponse
	image     image.InspectResponse

	local bool // it has data that only this engine has
	notes []string
	wrong []string // what a cluster cannot do
}

func (a *adoption) note(format string, args ...any) {
	a.notes = append(a.notes, fmt.Sprintf(format, args...))
}

func (a *adoption) refuse(format string, args ...any) {
	a.wrong = append(a.wrong, fmt.Sprintf(format, args...))
}

// scoped is the name that a service of the project has in the cluster.
func (a *adoption) scoped(key string) string { return a.project.Name + "_" + key }

func (a *adoption) service(replicas int) stackspec.Service {
	c, h := a.container.Config, a.container.HostConfig
	var s stackspec.Service
	s.Name = a.scoped(a.key)
	s.Labels = map[string]string{stackspec.Label: a.project.Name, stackspec.ImageLabel: c.Image}
	n := uint64(max(replicas, 1)) //nolint:gosec // not negative
	s.Mode.Replicated = &swarm.ReplicatedService{Replicas: &n}
	s.TaskTemplate = swarm.TaskSpec{
		ContainerSpec: a.spec(), Resources: resources(h), RestartPolicy: restart(h.RestartPolicy), Networks: a.networks(), LogDriver: a.logDriver(),
	}
	if a.local {
		host := a.project.Engine.Name
		s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==" + host}}
		a.note("constrained to node %s, which holds its data", host)
	}
	ports, bound := a.ports()
	if len(ports) > 0 {
		s.EndpointSpec = &swarm.EndpointSpec{Ports: ports}
	}
	run := a.run()
	if run.Ports = bound; !reflect.ValueOf(run).IsZero() {
		s.Run = &run
	}
	s.DependsOn = a.dependencies()
	return s
}

// spec is what the container has beyond its image.
func (a *adoption) spec() *swarm.ContainerSpec {
	c, h := a.container.Config, a.container.HostConfig
	s := &swarm.ContainerSpec{
		Image: c.Image, Labels: own(c.Labels), TTY: c.Tty, OpenStdin: c.OpenStdin, Env: c.Env, Mounts: a.mounts(),
		ReadOnly: h.ReadonlyRootfs, Init: h.Init, Groups: h.GroupAdd, Isolation: h.Isolation, Sysctls: h.Sysctls,
		Ulimits: h.Ulimits, OomScoreAdj: int64(h.OomScoreAdj), Hosts: hosts(h.ExtraHosts),
	}
	s.CapabilityAdd, s.CapabilityDrop = opts.EffectiveCapAddCapDrop(h.CapAdd, h.CapDrop)
	s.Labels[stackspec.Label] = a.project.Name
	if !strings.HasPrefix(a.container.ID, c.Hostname) {
		s.Hostname = c.Hostname
	}
	if c.StopTimeout != nil {
		grace := time.Duration(*c.StopTimeout) * time.Second
		s.StopGracePeriod = &grace
	}
	if len(h.DNS)+len(h.DNSOptions)+len(h.DNSSearch) > 0 {
		s.DNSConfig = &swarm.DNSConfig{Nameservers: h.DNS, Options: h.DNSOptions, Search: h.DNSSearch}
	}
	a.leaveToImage(s)
	return s
}

// leaveToImage takes out of s what the image says anyway, so that a newer image
// may say something else.
func (a *adoption) leaveToImage(s *swarm.ContainerSpec) {
	c, i := a.container.Config, a.image.Config
	s.Command, s.Args, s.User, s.Dir, s.StopSignal, s.Healthcheck = c.Entrypoint, c.Cmd, c.User, c.WorkingDir, c.StopSignal, c.Healthcheck
	if i == nil {
		return
	}
	s.Env = slices.DeleteFunc(slices.Clone(s.Env), func(v string) bool { return slices.Contains(i.Env, v) })
	maps.DeleteFunc(s.Labels, func(k, v string) bool { return i.Labels[k] == v && v != "" })
	if slices.Equal(c.Entrypoint, i.Entrypoint) {
		s.Command = nil
		if slices.Equal(c.Cmd, i.Cmd) {
			s.Args = nil
		}
	}
	s.User, s.Dir, s.StopSignal = unless(s.User, i.User), unless(s.Dir, i.WorkingDir), unless(s.StopSignal, i.StopSignal)
	if reflect.DeepEqual(c.Healthcheck, i.Healthcheck) {
		s.Healthcheck = nil
	}
}

// unless is value if it is not the default.
func unless[T comparable](value T, defaults ...T) (out T) {
	if slices.Contains(defaults, value) {
		return out
	}
	return value
}

// hosts turns "name:address" into "address name".
func hosts(extra []string) (out []string) {
	for _, h := range extra {
		name, address, _ := strings.Cut(h, ":")
		out = append(out, address+" "+name)
	}
	return out
}

func restart(p container.RestartPolicy) *swarm.RestartPolicy {
	out := &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionAny}
	switch p.Name {
	case container.RestartPolicyOnFailure:
		out.Condition = swarm.RestartPolicyConditionOnFailure
		if n := uint64(max(p.MaximumRetryCount, 0)); n > 0 { //nolint:gosec // not negative
			out.MaxAttempts = &n
		}
	case container.RestartPolicyDisabled, "":
		return nil // nobody can tell that from not having thought of it
	case container.RestartPolicyAlways, container.RestartPolicyUnlessStopped:
	}
	return out
}

func resources(h *container.HostConfig) *swarm.ResourceRequirements {
	limit := swarm.Limit{NanoCPUs: h.NanoCPUs, MemoryBytes: h.Memory}
	if h.PidsLimit != nil {
		limit.Pids = max(*h.PidsLimit, 0)
	}
	if limit == (swarm.Limit{}) {
		return nil
	}
	return &swarm.ResourceRequirements{Limits: &limit}
}

func (a *adoption) logDriver() *swarm.Driver {
	l := a.container.HostConfig.LogConfig
	if len(l.Config) == 0 && (l.Type == "" || l.Type == a.project.Engine.LoggingDriver) {
		return nil
	}
	return &swarm.Driver{Name: l.Type, Options: l.Config}
}

// run is what Docker's spec of a service has no field for.
func (a *adoption) run() runspec.Spec {
	c, h := a.container.Config, a.container.HostConfig
	const defaultShm = 64 << 20
	cgroupns := container.CgroupnsMode("private") // the engine's default
	if a.project.Engine.CgroupVersion == "1" {
		cgroupns = "host"
	}
	r := runspec.Spec{
		Domainname: c.Domainname, Privileged: h.Privileged, SecurityOpt: h.SecurityOpt, PublishAllPorts: h.PublishAllPorts,
		Runtime: unless(h.Runtime, a.project.Engine.DefaultRuntime, "runc"), Annotations: h.Annotations, StorageOpt: h.StorageOpt, Tmpfs: h.Tmpfs,
		ShmSize: unless(h.ShmSize, defaultShm), IpcMode: unless(h.IpcMode, "private", "shareable"), PidMode: h.PidMode, UTSMode: h.UTSMode,
		UsernsMode: h.UsernsMode, CgroupnsMode: unless(h.CgroupnsMode, cgroupns), Resources: runResources(h),
	}
	if !h.Privileged && h.MaskedPaths != nil && len(h.MaskedPaths) == 0 {
		r.SecurityOpt = append(slices.Clone(r.SecurityOpt), "systempaths=unconfined")
	}
	for port := range c.ExposedPorts {
		if a.image.Config != nil {
			if _, known := a.image.Config.ExposedPorts[string(port)]; known {
				continue
			}
		}
		if len(h.PortBindings[port]) == 0 {
			r.ExposedPorts = append(r.ExposedPorts, string(port))
		}
	}
	slices.Sort(r.ExposedPorts)
	if h.IpcMode.IsContainer() || h.PidMode.IsContainer() {
		a.refuse("sharing another container's PID or IPC namespace is not supported because tasks can run on different nodes")
	}
	return r
}

func runResources(h *container.HostConfig) runspec.Resources {
	r := runspec.Resources{
		CgroupParent: h.CgroupParent, CPUShares: h.CPUShares, CPUPeriod: h.CPUPeriod, CPUQuota: h.CPUQuota, CPURealtimePeriod: h.CPURealtimePeriod,
		CPURealtimeRuntime: h.CPURealtimeRuntime, CpusetCpus: h.CpusetCpus, CpusetMems: h.CpusetMems, MemoryReservation: h.MemoryReservation,
		MemorySwap: unless(h.MemorySwap, 2*h.Memory), BlkioWeight: h.BlkioWeight, Devices: h.Devices, DeviceCgroupRules: h.DeviceCgroupRules, DeviceRequests: h.DeviceRequests,
		OomKillDisable: h.OomKillDisable != nil && *h.OomKillDisable,
	}
	if h.MemorySwappiness != nil && *h.MemorySwappiness >= 0 {
		r.MemorySwappiness = h.MemorySwappiness
	}
	if len(r.Devices) == 0 {
		r.Devices = nil
	}
	for _, d := range h.BlkioWeightDevice {
		r.BlkioWeightDevice = append(r.BlkioWeightDevice, *d)
	}
	r.BlkioDeviceReadBps, r.BlkioDeviceWriteBps = values(h.BlkioDeviceReadBps), values(h.BlkioDeviceWriteBps)
	r.BlkioDeviceReadIOps, r.BlkioDeviceWriteIOps = values(h.BlkioDeviceReadIOps), values(h.BlkioDeviceWriteIOps)
	return r
}

func values[T any](pointers []*T) (out []T) {
	for _, p := range pointers {
		out = append(out, *p)
	}
	return out
}
