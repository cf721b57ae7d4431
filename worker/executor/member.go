package executor

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/imagespec"
	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/backoff"
	"shoal/internal/docker/pin"
	"shoal/worker/engine"
)

// role is the function of a container within its task.
type role string

const (
	roleMain    role = ""
	roleInit    role = "init container"
	roleSidecar role = "sidecar"
	rolePause   role = "pause container"
)

// memberKey identifies a container. The main container of a task has no name.
type memberKey struct{ taskID, name string }

func keyOf(labels map[string]string) memberKey {
	return memberKey{labels[TaskLabel], labels[runspec.ContainerLabel]}
}

func (k memberKey) qualified() string { return runspec.ContainerName(k.taskID, k.name) }

// member is one container of a task.
type member struct {
	known
	memberKey
	owner     *task
	role      role
	spec      *runspec.Container // nil for the main container
	early     bool               // a sidecar that starts before the main container
	restarts  []time.Time        // the recent ones within the task
	restartAt time.Time          // set while it waits to be started again

	id     string // container id, once it is known
	wait   backoff.Backoff
	failed bool        // the last step failed: pause before the next one
	alarm  *time.Timer // set while the task waits to be withdrawn
	parted bool        // it has been told to stop, and what precedes that was run
	prober *prober     // nil until its probes have started
	ports  routePorts
	oom    oomKills

	healthCheck *prober // set while the engine's health check is suspended

	// While a step is being taken, by the only goroutine that a container has:
	busy   op
	cancel context.CancelFunc
}

func (m *member) String() string {
	if m.role == rolePause {
		return string(m.role)
	}
	return string(m.role) + " " + m.name
}

// member returns the container with a key, or nil.
func (e *Executor) member(key memberKey) *member {
	if t := e.tasks[key.taskID]; t != nil {
		for _, m := range t.members {
			if m.name == key.name {
				return m
			}
		}
	}
	return nil
}

// members yields the containers of all tasks.
func (e *Executor) members(yield func(*member) bool) {
	for _, t := range e.tasks {
		if slices.ContainsFunc(t.members, func(m *member) bool { return !yield(m) }) {
			return
		}
	}
}

// update takes the container's share of a newer assignment, and reports whether it changes anything.
func (m *member) update(a assignment.Task, now time.Time) bool {
	withdrawn := a.Withdrawn && !m.task.Withdrawn
	hasOtherRoutes := a.RouteGeneration != m.task.RouteGeneration || !slices.Equal(a.PortChecks, m.task.PortChecks) ||
		!slices.EqualFunc(a.Requests, m.task.Requests, sameRequest)
	changed := a.Desired > m.task.Desired || withdrawn || hasOtherRoutes || len(a.Volumes) != len(m.task.Volumes)
	if a.Desired >= taskstate.Shutdown && m.stopBy.IsZero() {
		m.stopBy = now.Add(withdrawTime + a.DrainTime)
	}
	if settled := now.Add(settleTime); withdrawn && settled.Before(m.stopBy) {
		m.stopBy = settled
		if m.alarm != nil {
			m.alarm.Reset(settleTime)
		}
	}
	if a.Status.State.Terminal() && a.Status.State > m.status.State {
		m.status, changed = a.Status, true
	}
	if len(a.Networks) > len(m.task.Networks) && m.task.Spec != nil { // a new route has added the mesh
		m.stale, changed = true, true
	}
	m.task = a
	if changed && (m.busy == pause || (m.busy == prepare || m.busy == greet) && a.Desired >= taskstate.Shutdown) {
		m.cancel()
	}
	return changed
}

// memberSpec returns the spec of an init container or a sidecar, in the form of a main container.
func memberSpec(t assignment.Task, c *runspec.Container, r role) *assignment.Spec {
	main, run := t.Spec.Task.ContainerSpec, t.Spec.Run
	own := c.Spec
	s := &assignment.Spec{
		ServiceID: t.ServiceID, Revision: t.Revision, ServiceLabels: t.Spec.ServiceLabels, Run: c.Options(),
		Task: swarm.TaskSpec{ContainerSpec: &own, LogDriver: t.Spec.Task.LogDriver, Resources: &swarm.ResourceRequirements{Limits: c.Limits}},
	}
	host := imagespec.RegistryOf(own.Image)
	if host == imagespec.RegistryOf(main.Image) { // the engine would send the credentials to any registry
		s.RegistryAuth = t.Spec.RegistryAuth
	}
	s.RegistryAuth = cmp.Or(t.Spec.ContainerAuth[host], s.RegistryAuth)
	// Only the main image is built or resolved to a digest, and both must run the same version.
	if tagged, _, _ := strings.Cut(main.Image, "@"); own.Image == main.Image || pin.WithTag(own.Image) == pin.WithTag(tagged) {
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

// share returns the part of an assignment that applies to the container.
func (m *member) share(a assignment.Task) assignment.Task {
	if m.role == rolePause {
		a.Spec, a.GenericResources, a.Volumes, a.Status = pauseSpec(a), nil, nil, taskstate.Status{State: a.Status.State}
	} else if m.role != roleMain {
		a.Spec, a.GenericResources, a.Status = memberSpec(a, m.spec, m.role), nil, taskstate.Status{State: a.Status.State}
	}
	if m.role == roleInit { // it publishes no ports
		a.Networks = slices.DeleteFunc(slices.Clone(a.Networks), func(n assignment.TaskNetwork) bool { return n.Ingress })
	}
	return a
}

// join names a container after its role, and connects it to the one that holds the namespaces.
func (o order) join(s *engine.Spec) {
	h := s.HostConfig
	if o.role != roleMain {
		s.Name, s.Config.Labels[runspec.ContainerLabel] = runspec.ContainerName(s.Name, o.name), o.name
	}
	ipc := container.IPCModeShareable
	if !o.ownsNetwork() {
		removeNetworkSettings(s)
		h.NetworkMode, ipc = container.NetworkMode("container:"+o.holderID), container.IpcMode("container:"+o.holderID)
	}
	if o.role != roleInit && sharesIPC(o.owner) {
		h.IpcMode = ipc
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
