package kube

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"shoal/api/runspec"
)

const (
	gpuResource = "nvidia.com/gpu"
	minMemory   = 4 << 20 // the least that managers accept
	// The lowest limits that the engine accepts.
	minMemoryLimit = 6 << 20
	minCPULimit    = 1e7
)

func (p *podBuilder) container(f field, c *corev1.Container) runspec.Container {
	p.origins["["+c.Name+"]"] = f
	out := runspec.Container{Name: c.Name, Runtime: valueOf(p.spec.RuntimeClassName), Spec: swarm.ContainerSpec{
		Image: c.Image, Command: c.Command, Args: c.Args, Dir: c.WorkingDir, TTY: c.TTY, OpenStdin: c.Stdin,
		Healthcheck:     &container.HealthConfig{Test: []string{"NONE"}}, // Kubernetes ignores that of the image
		StopGracePeriod: new(seconds(*cmp.Or(p.spec.TerminationGracePeriodSeconds, new(int64(defaultGracePeriodSeconds))))),
	}}
	if c.Image == "" {
		f.at("image").refuse("an image is required")
	}
	out.Pull = pullPolicy(f, c)
	out.ExpandArgs = slices.ContainsFunc(slices.Concat(c.Command, c.Args), expands)
	out.Spec.Env, out.Env = p.environment(f, c)
	out.Mounts = p.mounts(f, c)
	if probes := (runspec.Probes{
		Startup:   probe(f.at("startupProbe"), c, c.StartupProbe),
		Readiness: probe(f.at("readinessProbe"), c, c.ReadinessProbe),
		Liveness:  probe(f.at("livenessProbe"), c, c.LivenessProbe),
	}); probes != (runspec.Probes{}) {
		out.Probes = &probes
	}
	if l := c.Lifecycle; l != nil {
		out.PostStart, out.PreStop, out.Spec.StopSignal = hooks(l.PostStart), hooks(l.PreStop), string(valueOf(l.StopSignal))
	}
	p.user(f.at("securityContext"), valueOf(c.SecurityContext), &out)
	p.confinement(f.at("securityContext"), valueOf(c.SecurityContext), &out)
	limits(f.at("resources"), c.Resources, &out, p.Chart)
	return out
}

// pullPolicy maps Always to the default, which asks the registry but tolerates its absence.
func pullPolicy(f field, c *corev1.Container) string {
	oneOf(f.at("imagePullPolicy"), c.ImagePullPolicy, corev1.PullAlways, corev1.PullIfNotPresent, corev1.PullNever)
	name := c.Image[strings.LastIndex(c.Image, "/")+1:]
	switch fixed := strings.Contains(name, ":") && !strings.HasSuffix(name, ":latest"); {
	case c.ImagePullPolicy == corev1.PullNever:
		return runspec.PullNever
	case c.ImagePullPolicy == corev1.PullIfNotPresent, c.ImagePullPolicy == "" && fixed:
		return runspec.PullMissing
	}
	return ""
}

func hooks(h *corev1.LifecycleHandler) []runspec.Hook {
	if h == nil || h.Exec == nil || len(h.Exec.Command) == 0 {
		return nil
	}
	return []runspec.Hook{{Cmd: h.Exec.Command}}
}

func (p *podBuilder) user(f field, s corev1.SecurityContext, out *runspec.Container) {
	pod := valueOf(p.spec.SecurityContext)
	switch uid, gid := cmp.Or(s.RunAsUser, pod.RunAsUser), cmp.Or(s.RunAsGroup, pod.RunAsGroup); {
	case uid != nil && gid != nil:
		out.Spec.User = fmt.Sprintf("%d:%d", *uid, *gid)
	case uid != nil:
		out.Spec.User = strconv.FormatInt(*uid, 10)
	case gid != nil: // the engine would take ":GID" to mean root
		out.Spec.Groups = []string{strconv.FormatInt(*gid, 10)}
		f.at("runAsGroup").warn("without runAsUser, this is a supplementary group of the image's user")
	}
	for _, gid := range pod.SupplementalGroups {
		out.Spec.Groups = appendNew(out.Spec.Groups, strconv.FormatInt(gid, 10))
	}
	out.NonRoot = valueOf(cmp.Or(s.RunAsNonRoot, pod.RunAsNonRoot))
}

func (p *podBuilder) confinement(f field, s corev1.SecurityContext, out *runspec.Container) {
	pod := valueOf(p.spec.SecurityContext)
	out.Privileged, out.Spec.ReadOnly = valueOf(s.Privileged), valueOf(s.ReadOnlyRootFilesystem)
	if c := s.Capabilities; c != nil {
		out.Spec.CapabilityAdd, out.Spec.CapabilityDrop = opts.EffectiveCapAddCapDrop(stringsOf(c.Add), stringsOf(c.Drop))
	}
	add := func(set bool, option string) {
		if set {
			out.SecurityOpt = append(out.SecurityOpt, option)
		}
	}
	add(s.AllowPrivilegeEscalation != nil && !*s.AllowPrivilegeEscalation, "no-new-privileges")
	add(valueOf(s.ProcMount) == corev1.UnmaskedProcMount, "systempaths=unconfined")
	seccomp := valueOf(cmp.Or(s.SeccompProfile, pod.SeccompProfile)).Type
	oneOf(f.at("seccompProfile.type"), seccomp, corev1.SeccompProfileTypeRuntimeDefault, corev1.SeccompProfileTypeUnconfined)
	add(seccomp == corev1.SeccompProfileTypeUnconfined, "seccomp=unconfined")
	appArmor := valueOf(cmp.Or(s.AppArmorProfile, pod.AppArmorProfile))
	add(appArmor.Type == corev1.AppArmorProfileTypeUnconfined, "apparmor=unconfined")
	add(appArmor.LocalhostProfile != nil, "apparmor="+valueOf(appArmor.LocalhostProfile))
	label := valueOf(cmp.Or(s.SELinuxOptions, pod.SELinuxOptions))
	add(label.User != "", "label=user:"+label.User)
	add(label.Role != "", "label=role:"+label.Role)
	add(label.Type != "", "label=type:"+label.Type)
	add(label.Level != "", "label=level:"+label.Level)
}

func stringsOf[T ~string](list []T) (out []string) {
	for _, item := range list {
		out = append(out, string(item))
	}
	return out
}

func limits(f field, r corev1.ResourceRequirements, out *runspec.Container, chart bool) {
	for i, list := range []corev1.ResourceList{r.Limits, r.Requests} {
		key := []string{"limits", "requests"}[i]
		for _, name := range slices.Sorted(maps.Keys(list)) {
			switch amount, at := list[name], f.at(key+"."+string(name)); {
			case amount.Sign() < 0:
				at.refuse("must not be negative")
			case amount.IsZero(), name == corev1.ResourceCPU, name == corev1.ResourceMemory, name == gpuResource:
			case name == corev1.ResourceEphemeralStorage && chart:
				f.object.harmless = append(f.object.harmless, string(name))
			case name == corev1.ResourceEphemeralStorage:
				f.warn("no effect: ephemeral-storage is neither reserved nor limited")
			default:
				at.refuse("not supported: use cpu, memory or %s", gpuResource)
			}
		}
	}
	checkAmounts(f, r)
	if limit := (swarm.Limit{NanoCPUs: r.Limits.Cpu().ScaledValue(resource.Nano), MemoryBytes: r.Limits.Memory().Value()}); limit != (swarm.Limit{}) {
		limit.NanoCPUs = raise(f.at("limits.cpu"), limit.NanoCPUs, minCPULimit, "10m")
		limit.MemoryBytes = raise(f.at("limits.memory"), limit.MemoryBytes, minMemoryLimit, "6Mi")
		out.Limits = &limit
	}
	if gpus := request(r, gpuResource); gpus.Sign() > 0 {
		f.warn("GPUs are reserved only on nodes that advertise them with node-generic-resources; elsewhere, tasks may share them")
		out.DeviceRequests = []container.DeviceRequest{{Driver: "nvidia", Count: int(gpus.Value()), Capabilities: [][]string{{"gpu"}}}}
	}
}

func raise(f field, limit, lowest int64, text string) int64 {
	if limit <= 0 || limit >= lowest {
		return limit
	}
	f.warn("raised to %s, the lowest limit that Docker Engine accepts", text)
	return lowest
}

func checkAmounts(f field, r corev1.ResourceRequirements) {
	if limit := r.Limits.Memory(); limit.Sign() > 0 && limit.Value() < minMemory {
		f.at("limits.memory").refuse("%s is less than 4Mi: use a unit such as Mi or Gi; m means thousandths of a byte", limit)
	}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if limit := r.Limits[name]; limit.Sign() > 0 && request(r, name).Cmp(limit) > 0 {
			f.at("requests."+string(name)).refuse("must not exceed the limit of %s", &limit)
		}
	}
}

// request returns the requested amount of a resource, which defaults to its limit.
func request(r corev1.ResourceRequirements, name corev1.ResourceName) *resource.Quantity {
	amount, ok := r.Requests[name]
	if !ok {
		amount = r.Limits[name]
	}
	return &amount
}

// requests returns what the containers that keep running request, and the most that the pod requests at any time.
func (w *workload) requests(name corev1.ResourceName, scale resource.Scale) (running, peak int64) {
	for _, c := range w.pod.Spec.InitContainers {
		n := request(c.Resources, name).ScaledValue(scale)
		peak = max(peak, running+n)
		if isSidecar(&c) {
			running += n
		}
	}
	for _, c := range w.pod.Spec.Containers {
		running += request(c.Resources, name).ScaledValue(scale)
	}
	return running, max(peak, running)
}

func (p *podBuilder) reservations() *swarm.Resources {
	var r swarm.Resources
	_, r.NanoCPUs = p.requests(corev1.ResourceCPU, resource.Nano)
	_, r.MemoryBytes = p.requests(corev1.ResourceMemory, 0)
	if r.NanoCPUs == 0 && r.MemoryBytes == 0 {
		return nil
	}
	if r.MemoryBytes > 0 {
		r.MemoryBytes = max(r.MemoryBytes, minMemory)
	}
	return &r
}
