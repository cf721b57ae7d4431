package rbac

import (
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/autoscale"
	"shoal/api/jobspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/manager/plan/query"
)

// containers checks what the tasks of a service can reach. TestEveryFieldIsReviewed
// fails for a field of the specs that has not been considered here.
func (a *admission) containers(spec *swarm.ServiceSpec, run *runspec.Spec) {
	a.imageName(spec, run)
	a.useImages(spec, run)
	options := query.Deref(run)
	if options.CSI != nil && !a.rights.Unrestricted() { // it gets the data of all stacks, and the secrets of classes
		a.refuseAt("Run.CSI", "only an admin of the whole cluster may run a CSI driver")
	}
	a.container(spec.Name, new(query.Deref(spec.TaskTemplate.ContainerSpec)), &options)
	for _, c := range slices.Concat(options.InitContainers, options.Sidecars) {
		a.container(spec.Name, &c.Spec, c.Options())
	}
	for _, n := range slices.Concat(spec.TaskTemplate.Networks, spec.Networks) { //nolint:staticcheck // clients still send it
		a.useNetwork(n.Target)
	}
	ports := slices.Clone(query.Deref(spec.EndpointSpec).Ports)
	for _, p := range options.Ports {
		ports = append(ports, p.Config())
	}
	for _, p := range ports {
		a.require(access.HostPorts, a.reservedPort(p.PublishedPort), "publishing port "+strconv.Itoa(int(p.PublishedPort)))
	}
	// Other drivers connect to sockets and read files and credentials on the host.
	driver := query.Deref(spec.TaskTemplate.LogDriver)
	local := slices.Contains([]string{"json-file", "local", "journald", "none"}, driver.Name)
	a.require(access.LogDrivers, !local && driver.Name != "", "the log driver "+driver.Name)
	for key := range driver.Options {
		a.require(access.LogDrivers, driver.Name == "" && !slices.Contains([]string{"max-size", "max-file", "compress", "tag"}, key), "the option "+key+" of the node's default log driver")
	}
}

// reservedPort reports whether SSH, the engine or shoal listens on a port. A service
// that published it would receive their traffic.
func (a *admission) reservedPort(port uint32) bool {
	if c := a.after.Cluster(); c != nil && port != 0 && (port == c.DataPathPort || int(port) == c.Transport.TunnelPort) {
		return true
	}
	suffix := ":" + strconv.Itoa(int(port))
	for n := range a.after.Nodes() {
		if strings.HasSuffix(n.Addr, suffix) {
			return true
		}
	}
	return slices.Contains([]uint32{22, 2375, 2376, 2377, 4789, 7946, 7947, 14789}, port)
}

func (a *admission) container(service string, c *swarm.ContainerSpec, run *runspec.Spec) {
	a.privileges(c, run)
	a.labels(c.Labels)
	for _, name := range c.CapabilityAdd {
		a.require(access.Capabilities, !defaultCapability(name), "the capability "+name)
	}
	a.require(access.Devices, len(run.Devices)+len(run.DeviceCgroupRules)+len(run.DeviceRequests) > 0, "access to devices")
	for _, ns := range [][2]string{
		{"ipc", string(run.IpcMode)}, {"pid", string(run.PidMode)}, {"uts", string(run.UTSMode)}, {"userns", string(run.UsernsMode)}, {"cgroupns", string(run.CgroupnsMode)},
	} {
		a.require(access.HostNamespaces, !slices.Contains([]string{"", "none", "private", "shareable"}, ns[1]), ns[0]+"="+ns[1])
	}
	for _, m := range c.Mounts {
		a.mount(service, m)
	}
	for _, ref := range c.Secrets {
		a.useValue(query.SecretValue, query.Deref(ref).SecretID, query.Deref(ref).SecretName)
	}
	for _, ref := range c.Configs {
		a.useValue(query.ConfigValue, query.Deref(ref).ConfigID, query.Deref(ref).ConfigName)
	}
}

func (a *admission) privileges(c *swarm.ContainerSpec, run *runspec.Spec) {
	const g = access.Privileged
	a.require(g, run.Privileged, "privileged mode")
	a.require(g, slices.ContainsFunc(slices.Concat(run.PostStart, run.PreStop), func(h runspec.Hook) bool { return h.Privileged }), "a privileged hook")
	for _, option := range run.SecurityOpt {
		name, _, _ := strings.Cut(strings.Replace(option, ":", "=", 1), "=")
		a.require(g, name != "no-new-privileges", "the security option "+name)
	}
	p := query.Deref(c.Privileges)
	a.require(g, query.Deref(p.SELinuxContext) != swarm.SELinuxContext{}, "an SELinux context")
	a.require(g, query.Deref(p.CredentialSpec) != swarm.CredentialSpec{}, "a credential spec")
	seccomp, apparmor := query.Deref(p.Seccomp), query.Deref(p.AppArmor).Mode
	a.require(g, seccomp.Mode != "" && seccomp.Mode != swarm.SeccompModeDefault || len(seccomp.Profile) > 0, "a seccomp profile")
	a.require(g, apparmor != "" && apparmor != swarm.AppArmorModeDefault, "an AppArmor profile")
	a.require(g, run.Runtime != "" && run.Runtime != "runc", "the runtime "+run.Runtime)
	a.require(g, len(run.Annotations) > 0, "passing annotations to the runtime")
	a.require(g, run.CgroupParent != "", "a cgroup parent")
	a.require(g, run.OomKillDisable || c.OomScoreAdj < 0, "protection from the OOM killer")
	a.require(g, run.CPURealtimeRuntime != 0, "real-time scheduling")
}

// labels checks for those by which nodes recognize their own containers and volumes.
func (a *admission) labels(labels map[string]string) {
	forUsers := []string{
		assignment.SocketLabel, autoscale.Label, jobspec.Label, stackspec.OneOffLabel, stackspec.CloneLabel,
		volumespec.LabelOnNodeLoss, volumespec.LabelShareable, volumespec.LabelBackup, volumespec.LabelSnapshot,
	}
	for key := range labels {
		a.require(access.Privileged, strings.HasPrefix(key, "shoal.") && !slices.Contains(forUsers, key), "the internal label "+key)
	}
}

// defaultCapability reports whether Docker gives every container a capability, so that
// dropping all and adding some back needs no grant.
func defaultCapability(name string) bool {
	return slices.Contains([]string{
		"AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD",
		"NET_BIND_SERVICE", "NET_RAW", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT",
	}, strings.TrimPrefix(strings.ToUpper(name), "CAP_"))
}

func (a *admission) mount(service string, m mount.Mount) {
	switch m.Type {
	case mount.TypeTmpfs:
	case mount.TypeVolume, mount.TypeCluster:
		driver := query.Deref(query.Deref(m.VolumeOptions).DriverConfig)
		a.require(access.HostBinds, !plainDriver(driver), "the driver or driver options of the volume at "+m.Target)
		a.labels(query.Deref(m.VolumeOptions).Labels)
		if m.Source != "" {
			a.useVolume(service, m.Source)
		}
	default:
		shipped := m.Type == mount.TypeBind && m.ReadOnly && m.Source == stackspec.ShippedSource
		if !shipped && !a.rights.Has(access.HostBinds) {
			a.refuseAt("TaskTemplate.ContainerSpec.Mounts", "the bind mount of %s requires the grant %s "+
				"(use configs: for files, or a named volume for data)", m.Source, access.HostBinds)
		}
	}
}

// plainDriver reports whether a volume is a new directory or a tmpfs. The engine passes
// other options to mount(2), where any type becomes a bind mount with o=bind.
func plainDriver(d mount.Driver) bool {
	if d.Name != "" && d.Name != "local" {
		return false
	}
	if len(d.Options) == 0 {
		return true
	}
	for option := range strings.SplitSeq(d.Options["o"], ",") {
		if name, _, _ := strings.Cut(option, "="); !slices.Contains([]string{"", "size", "uid", "gid", "mode", "noexec", "nosuid", "nodev"}, name) {
			return false
		}
	}
	return d.Options["type"] == "tmpfs" && d.Options["device"] == "tmpfs"
}
