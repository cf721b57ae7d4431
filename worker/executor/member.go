package executor

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/assignment"
	"shoal/api/runspec"
	"shoal/internal/taskstate"
	"shoal/worker/engine"
)

// role is the function of a container within its task.
type role string

const (
	roleMain    role = ""
	roleInit    role = "init container"
	roleSidecar role = "sidecar"
)

// member identifies a container within its task. The zero value is the main container.
type member struct {
	role role
	name string
}

func (m member) String() string { return string(m.role) + " " + m.name }

// keyOf returns the key of a container in Executor.tasks.
func keyOf(labels map[string]string) string {
	return runspec.ContainerName(labels[TaskLabel], labels[runspec.ContainerLabel])
}

// owner returns the task that the container belongs to.
func (o order) owner() assignment.Task {
	if o.role == roleMain {
		return o.task
	}
	return o.parent
}

// memberSpec returns the spec with which c runs as a task of its own.
func memberSpec(t assignment.Task, c *runspec.Container, r role) *assignment.Spec {
	main, run := t.Spec.Task.ContainerSpec, t.Spec.Run
	own := c.Spec
	s := &assignment.Spec{
		ServiceID: t.ServiceID, Revision: t.Revision, ServiceLabels: t.Spec.ServiceLabels, Run: c.Options(),
		Task: swarm.TaskSpec{ContainerSpec: &own, LogDriver: t.Spec.Task.LogDriver, Resources: &swarm.ResourceRequirements{Limits: c.Limits}},
	}
	if registryOf(own.Image) == registryOf(main.Image) { // the engine would send the credentials to any registry
		s.RegistryAuth = t.Spec.RegistryAuth
	}
	// Only the main image is built or resolved to a digest, and both must run the same version.
	if tagged, _, _ := strings.Cut(main.Image, "@"); own.Image == main.Image || imageName(own.Image) == imageName(tagged) {
		own.Image, s.Run.ImageID = main.Image, run.ImageID
	}
	own.StopGracePeriod = cmp.Or(own.StopGracePeriod, main.StopGracePeriod)
	s.Run.IpcMode, s.Run.PidMode, s.Run.UTSMode, s.Run.UsernsMode = run.IpcMode, run.PidMode, run.UTSMode, run.UsernsMode
	if r == roleInit {
		own.Hostname, own.Hosts, own.DNSConfig = hostnameOf(t), main.Hosts, main.DNSConfig
		own.Healthcheck = &container.HealthConfig{Test: []string{"NONE"}}
		own.Sysctls = map[string]string{}
		maps.Copy(own.Sysctls, main.Sysctls)
		maps.Copy(own.Sysctls, c.Spec.Sysctls)
		s.Task.Networks, s.Run.Domainname, s.Run.MacAddress = t.Spec.Task.Networks, run.Domainname, run.MacAddress
	}
	return s
}

func registryOf(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return ""
	}
	return reference.Domain(named)
}

// memberTask returns the assignment of an init container or a sidecar. Its status is that
// of t only if t has ended.
func memberTask(t assignment.Task, c *runspec.Container, r role) assignment.Task {
	m := t
	m.ID, m.Spec, m.GenericResources = runspec.ContainerName(t.ID, c.Name), memberSpec(t, c, r), nil
	if m.Status = (taskstate.Status{}); t.Status.State.Terminal() {
		m.Status.State = t.Status.State
	}
	if r == roleInit { // it publishes no ports
		m.Networks = slices.DeleteFunc(slices.Clone(t.Networks), func(n assignment.TaskNetwork) bool { return n.Ingress })
	}
	return m
}

// join names a container after its role, and connects sidecars to the main container.
func (o order) join(s *engine.Spec) {
	h := s.HostConfig
	if o.role == roleMain {
		if sharesIPC(o.task) {
			h.IpcMode = container.IPCModeShareable
		}
		return
	}
	s.Name, s.Config.Labels[runspec.ContainerLabel] = runspec.ContainerName(s.Name, o.name), o.name
	if o.role == roleSidecar {
		if h.NetworkMode = container.NetworkMode("container:" + o.mainID); sharesIPC(o.parent) {
			h.IpcMode = container.IpcMode("container:" + o.mainID)
		}
	}
}

// sharesIPC reports whether sidecars join the main container's IPC namespace. The engine
// refuses that if the main container has a mount at /dev/shm.
func sharesIPC(t assignment.Task) bool {
	run := t.Spec.Run
	if run == nil || len(run.Sidecars) == 0 || run.IpcMode.IsHost() || run.IpcMode.IsNone() {
		return false
	}
	targets := slices.Collect(maps.Keys(run.Tmpfs))
	for _, m := range t.Spec.Task.ContainerSpec.Mounts {
		targets = append(targets, m.Target)
	}
	for _, m := range run.Mounts {
		targets = append(targets, m.Target)
	}
	return !slices.ContainsFunc(targets, func(target string) bool { return path.Clean(target) == "/dev/shm" })
}
