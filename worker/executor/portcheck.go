package executor

import (
	"cmp"
	"context"
	"net/netip"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/docker/docker/api/types/mount"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/overlay"
	"shoal/worker/engine"
	"shoal/worker/probe"
)

// routePorts is what is known of the ports that a task's routes use.
type routePorts struct {
	pid    int      // of the process that this is about
	passed []uint16 // they are not checked again

	// While a check runs:
	pending  []assignment.PortCheck
	requests []assignment.RouteRequest
	status   *atomic.Pointer[probe.PortStatus]
	cancel   context.CancelFunc
}

func (p *routePorts) stop() {
	if p.cancel != nil {
		p.cancel()
	}
	*p = routePorts{pid: p.pid, passed: p.passed}
}

func (p *routePorts) pass(checks []assignment.PortCheck) {
	for _, c := range checks {
		p.passed = append(p.passed, c.Port)
	}
}

// syncPortCheck checks the ports that have not accepted a connection yet, and copies the status to m.portStatus.
func (e *Executor) syncPortCheck(ctx context.Context, m *member) {
	if e.cfg.DialMesh == nil || m != m.owner.main {
		return
	}
	p := &m.ports
	if running(m.container) && p.pid != m.container.PID {
		p.stop()
		*p = routePorts{pid: m.container.PID}
		hasPassed := m.status.State == taskstate.Running && !m.status.Reason.Port() && m.status.ClosedPort == 0 // under an earlier daemon
		if hasPassed && m.status.RouteGeneration == m.task.RouteGeneration {
			p.pass(m.task.PortChecks)
		}
	}
	if p.status != nil && *p.status.Load() == (probe.PortStatus{}) {
		p.pass(p.pending)
	}
	pending := m.uncheckedPorts()
	m.unchecked = len(pending) > 0
	if m.unchecked && !m.canCheckPorts() {
		pending = nil
	}
	hasOtherRequests := len(pending) > 0 && !slices.EqualFunc(m.expectedRequests(), p.requests, sameRequest)
	if !slices.Equal(pending, p.pending) || hasOtherRequests {
		p.stop()
		e.startPortCheck(ctx, m, pending)
	}
	m.portStatus = probe.PortStatus{}
	if p.status != nil {
		m.portStatus = *p.status.Load()
	}
}

// canCheckPorts is false while a health check or startup probe runs, whose time does not count.
func (m *member) canCheckPorts() bool {
	isWanted := m.task.Desired < taskstate.Shutdown && !m.status.State.Terminal()
	isReachable := running(m.container) && (m.owner.meshAddr().IsValid() || len(m.task.PortChecks) == 0)
	if !isWanted || !isReachable {
		return false
	}
	awaitsHooks := !m.greeted && len(hooksOf(m.task).PostStart) > 0
	awaitsChecks := m.health() == engine.Starting || m.probed.NotReady != ""
	return !awaitsHooks && !awaitsChecks
}

// uncheckedPorts returns the ports that must still accept a connection.
func (m *member) uncheckedPorts() (pending []assignment.PortCheck) {
	if len(m.task.PortChecks)+len(m.task.MustListen) == 0 || new(hooksOf(m.task)).HasReadinessProbe() {
		return nil
	}
	for _, c := range m.task.PortChecks {
		if m.task.NewRelease && m.status.State < taskstate.Running {
			c.FormerPort = 0
		}
		if !slices.Contains(m.ports.passed, c.Port) && !slices.Contains(m.ports.passed, c.FormerPort) {
			pending = append(pending, c)
		}
	}
	for _, port := range m.task.MustListen {
		if m.isFirstStart() && !slices.Contains(m.ports.passed, port) {
			pending = append(pending, assignment.PortCheck{Port: port, Published: true})
		}
	}
	return pending
}

// expectedRequests returns those that must work before the task is ready for the first time.
func (m *member) expectedRequests() []assignment.RouteRequest {
	if !m.isFirstStart() {
		return nil
	}
	return m.task.Requests
}

func (m *member) isFirstStart() bool {
	return m.status.State < taskstate.Running && !m.owner.isRestartedLocally()
}

func sameRequest(a, b assignment.RouteRequest) bool { return reflect.DeepEqual(a, b) }

func hasWritableMount(t assignment.Task) bool {
	isWritable := func(m mount.Mount) bool { return !m.ReadOnly && m.Type != mount.TypeTmpfs }
	return t.Spec != nil && t.Spec.Task.ContainerSpec != nil && slices.ContainsFunc(t.Spec.Task.ContainerSpec.Mounts, isWritable)
}

func newVolumes(t assignment.Task) (names []string) {
	for _, v := range t.Volumes {
		if v.Create {
			names = append(names, v.Source)
		}
	}
	return names
}

// meshAddr returns the address to which proxies connect, or the zero value.
func (t *task) meshAddr() netip.Addr {
	if c := t.holder().container; c != nil {
		for _, addr := range c.Addrs[overlay.MeshBridge] {
			if addr.Is4() {
				return addr
			}
		}
	}
	return netip.Addr{}
}

func (e *Executor) startPortCheck(ctx context.Context, m *member, ports []assignment.PortCheck) {
	if len(ports) == 0 {
		return
	}
	pid := m.container.PID
	assigned := m.task
	started := m.status.State == taskstate.Running
	check := probe.PortCheck{
		Ports: ports, Addr: m.owner.meshAddr(), Started: started,
		Replacement: !started && !m.task.NewRelease && len(m.task.MustListen) == 0, Published: m.task.PublishedPorts,
		Stateful: hasWritableMount(assigned), NewVolumes: newVolumes(assigned), Requests: m.expectedRequests(), Send: e.cfg.SendRequest,
		Dial:      func(ctx context.Context, to netip.AddrPort) error { return e.cfg.DialMesh(ctx, assigned, to) },
		Listeners: func() []netip.AddrPort { return probe.ListenersOf(pid) },
	}
	if !started && !m.owner.isRestartedLocally() {
		check.WarmUp = assigned.WarmUp
	}
	status := new(atomic.Pointer[probe.PortStatus])
	status.Store(new(check.Waiting()))
	ctx, cancel := context.WithCancel(ctx)
	m.ports.pending = ports
	m.ports.requests = check.Requests
	m.ports.status = status
	m.ports.cancel = cancel
	e.steps.Go(func() error {
		check.Run(ctx, func(s probe.PortStatus) {
			status.Store(&s)
			e.inbox.touch(m.memberKey)
		})
		return nil
	})
}

// observePorts decides about a task that has passed its health check and its probes. A closed port keeps
// a new task starting. A running one only reports it, because it may still serve its other ports.
func observePorts(k known, now time.Time) step {
	isClosed := k.portStatus.Reason != taskstate.NoReason
	s := enter(k, taskstate.Running, "started", now)
	if isClosed && k.status.State < taskstate.Running {
		s = enter(k, taskstate.Starting, "starting", now)
	}
	switch {
	case isClosed:
		s.Message = k.portStatus.Message
	case s.Reason.Port():
		s.Message = "started"
	}
	s.ClosedPort = k.portStatus.ClosedPort
	s.Response = int(k.portStatus.Response)
	if !k.unchecked || s.ClosedPort != 0 {
		s.RouteGeneration = k.task.RouteGeneration
	}
	s.Reason = cmp.Or(k.probed.Reason, k.portStatus.Reason)
	s.NotReady = k.probed.NotReady
	s.UpdateLast = k.probed.UpdateLast
	if k.relapsed {
		s.Reason = taskstate.ReasonUnhealthy
		s.NotReady = messageRelapsed
	}
	s.Provisional = s.State == taskstate.Running && k.container.Health == engine.Starting
	return step{status: s}
}
