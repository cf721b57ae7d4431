package kube

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	corev1 "k8s.io/api/core/v1"

	"shoal/api/runspec"
	"shoal/api/stackspec"
)

const (
	defaultContainerAnnotation = "kubectl.kubernetes.io/default-container"
	defaultGracePeriodSeconds  = 30
	// hostnameSuffix distinguishes the tasks of a workload, as the suffix of a pod's name does.
	hostnameSuffix = `-{{printf "%.10s" .Task.ID}}`
)

// podBuilder converts the pod of one workload. The containers add what they use to shared.
type podBuilder struct {
	*translator
	*workload
	spec   *corev1.PodSpec
	shared swarm.ContainerSpec // Mounts, Secrets and Configs
	binds  []runspec.Bind
	nodes  []*nodeSelector // where the task's PersistentVolumes are
}

func (t *translator) pod(w *workload) {
	p := &podBuilder{translator: t, workload: w, spec: &w.pod.Spec}
	task, run := &w.service.TaskTemplate, w.service.Run
	if len(p.spec.Containers) == 0 {
		w.podSpec.at("containers").refuse("at least one container is required")
		task.ContainerSpec, w.service.EndpointSpec = &swarm.ContainerSpec{}, &swarm.EndpointSpec{}
		return
	}
	main := p.containers()
	options := main.Options()
	options.Volumes, options.InitContainers, options.Sidecars, options.Identity = run.Volumes, run.InitContainers, run.Sidecars, run.Identity
	*run = *options
	run.Binds, run.MainName = p.binds, main.Name
	c := &main.Spec
	c.Mounts, c.Secrets, c.Configs = p.shared.Mounts, p.shared.Secrets, p.shared.Configs
	c.Privileges = &swarm.Privileges{} // as from a compose file
	c.Labels = t.labels(w.pod.Annotations, w.pod.Labels)
	task.ContainerSpec, task.Resources = c, &swarm.ResourceRequirements{Limits: main.Limits, Reservations: p.reservations()}
	w.service.Labels[stackspec.ImageLabel] = c.Image
	p.security(c)
	p.names(c)
	p.ports()
	p.placement()
	p.lifecycle()
	p.updates()
}

// lifecycle asks for the lifecycle of a pod where replacing the task would not have the same effect.
func (p *podBuilder) lifecycle() {
	run := p.service.Run
	scratch := slices.ContainsFunc(run.Volumes, func(v runspec.Volume) bool { return v.Scratch != nil })
	if p.spec.RestartPolicy == corev1.RestartPolicyOnFailure && (scratch || len(p.spec.Containers)+len(p.spec.InitContainers) > 1) {
		p.podSpec.at("restartPolicy").warn("a retry runs all containers again, with empty emptyDir volumes, as with Never")
	}
	if len(run.Sidecars) == 0 && (p.isJob() || !scratch && len(run.InitContainers) == 0) {
		return
	}
	run.Pod = true
	for _, c := range p.spec.InitContainers {
		run.StartOrder = append(run.StartOrder, c.Name)
	}
}

// containers converts all containers, and returns the main one.
func (p *podBuilder) containers() (main runspec.Container) {
	run := p.service.Run
	wanted := p.workload.pod.Annotations[defaultContainerAnnotation]
	first := max(0, slices.IndexFunc(p.spec.Containers, func(c corev1.Container) bool { return c.Name == wanted }))
	for i := range p.spec.InitContainers {
		c, f := &p.spec.InitContainers[i], p.podSpec.item("initContainers", i)
		if isSidecar(c) {
			run.Sidecars = append(run.Sidecars, p.container(f, c))
			continue
		}
		run.InitContainers = append(run.InitContainers, p.container(f, c))
		if c.RestartPolicy != nil {
			f.at("restartPolicy").warn("no effect: the restart policy of the pod applies")
		}
	}
	for i := range p.spec.Containers {
		c, f := &p.spec.Containers[i], p.podSpec.item("containers", i)
		if c.RestartPolicy != nil {
			f.at("restartPolicy").refuse("not supported: the restart policy of the pod applies; remove it")
		}
		if i < len(p.spec.Containers)-1 && hooks(valueOf(c.Lifecycle).PostStart) != nil {
			f.at("lifecycle.postStart").warn("the next container does not wait for it: use a sidecar in initContainers")
		}
		if i == first {
			main = p.container(f, c)
			p.recordOrigins(f)
		} else {
			run.Sidecars = append(run.Sidecars, p.container(f, c))
		}
	}
	return main
}

func isSidecar(c *corev1.Container) bool {
	return valueOf(c.RestartPolicy) == corev1.ContainerRestartPolicyAlways
}

// security applies the settings that hold for the whole pod.
func (p *podBuilder) security(c *swarm.ContainerSpec) {
	run, s := p.service.Run, valueOf(p.spec.SecurityContext)
	if s.FSGroup != nil {
		run.FSGroup = &runspec.FSGroup{
			GID:            uint32(count(p.podSpec.at("securityContext.fsGroup"), *s.FSGroup)), //nolint:gosec // managers check the range
			OnRootMismatch: valueOf(s.FSGroupChangePolicy) != corev1.FSGroupChangeAlways,
		}
	}
	if len(s.Sysctls) > 0 {
		c.Sysctls = map[string]string{}
	}
	for _, sysctl := range s.Sysctls {
		c.Sysctls[strings.ReplaceAll(sysctl.Name, "/", ".")] = sysctl.Value
	}
	if p.spec.HostPID {
		run.PidMode = "host"
	}
	if p.spec.HostIPC {
		run.IpcMode = "host"
	}
	if p.spec.HostUsers != nil && !*p.spec.HostUsers {
		p.podSpec.at("hostUsers").warn("no effect: set userns-remap in the engine's configuration")
	}
}

// names sets the network, the hostname and name resolution.
func (p *podBuilder) names(c *swarm.ContainerSpec) {
	task, run := &p.service.TaskTemplate, p.service.Run
	task.Networks = []swarm.NetworkAttachmentConfig{{Target: p.network()}}
	switch {
	case p.spec.HostNetwork:
		task.Networks[0].Target = "host"
		p.podSpec.at("hostNetwork").warn("the tasks are not on the stack's network, so they cannot resolve Services")
	case run.Identity == "":
		c.Hostname = cmp.Or(p.spec.Hostname, hostname(p.meta.Name, len("-0123456789"))+hostnameSuffix)
	}
	if p.spec.Subdomain != "" && !p.spec.HostNetwork {
		run.Domainname = p.spec.Subdomain + "." + p.namespace(p.object) + ".svc.cluster.local"
		if run.Identity == "" && (p.indexed || p.spec.Hostname != "") {
			p.podSpec.at("subdomain").warn("other pods cannot resolve HOSTNAME.%s: use a StatefulSet, or the name of a Service", p.spec.Subdomain)
		}
	}
	for _, alias := range p.spec.HostAliases {
		c.Hosts = append(c.Hosts, alias.IP+" "+strings.Join(alias.Hostnames, " "))
	}
	if policy := p.spec.DNSPolicy; !p.spec.HostNetwork && (policy == corev1.DNSDefault || policy == corev1.DNSNone) {
		p.podSpec.at("dnsPolicy").warn("no effect: names in the stack always resolve first")
	}
	if dns := p.spec.DNSConfig; dns != nil {
		if p.spec.DNSPolicy != corev1.DNSNone && len(dns.Nameservers)+len(dns.Searches) > 0 {
			p.podSpec.at("dnsConfig").warn("nameservers and searches replace those of the node instead of adding to them")
		}
		c.DNSConfig = &swarm.DNSConfig{Nameservers: dns.Nameservers, Search: dns.Searches}
		for _, o := range dns.Options {
			c.DNSConfig.Options = append(c.DNSConfig.Options, strings.TrimSuffix(o.Name+":"+valueOf(o.Value), ":"))
		}
	}
}

// ports publishes the host ports of all containers.
func (p *podBuilder) ports() {
	endpoint := &swarm.EndpointSpec{Mode: swarm.ResolutionModeVIP}
	p.service.EndpointSpec = endpoint
	for _, port := range p.containerPorts() {
		if port.HostPort == 0 || p.spec.HostNetwork {
			continue
		}
		f := p.podSpec.at("containers")
		bound := runspec.Port{
			Protocol: protocol(f, port.Protocol), PublishedPort: uint32(portNumber(f, port.HostPort)), TargetPort: uint32(portNumber(f, port.ContainerPort)),
		}
		var err error
		if bound.HostIP, err = netip.ParseAddr(cmp.Or(port.HostIP, "::")); err != nil {
			f.refuse("hostIP %q is not an IP address", port.HostIP)
		} else if bound.HostIP.IsUnspecified() {
			endpoint.Ports = append(endpoint.Ports, bound.Config())
		} else {
			p.service.Run.Ports = append(p.service.Run.Ports, bound)
		}
	}
}

// containerPorts returns the ports of the containers that keep running.
func (w *workload) containerPorts() (ports []corev1.ContainerPort) {
	for i, c := range slices.Concat(w.pod.Spec.Containers, w.pod.Spec.InitContainers) {
		if i < len(w.pod.Spec.Containers) || isSidecar(&c) {
			ports = append(ports, c.Ports...)
		}
	}
	return ports
}
