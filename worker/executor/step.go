package executor

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/worker/engine"
	"shoal/worker/executor/pull"
)

// A step that takes longer than this is given up and tried again.
const (
	lookTime = 30 * time.Second
	makeTime = 2 * time.Minute // volume drivers take their time
	stopTime = time.Minute     // beyond the grace period
)

// result is what came of a step.
type result struct {
	memberKey
	op        op
	container *engine.Container  // nil: there is none
	storage   *taskstate.Storage // of a main container that has exited
	err       error
	began     time.Time
}

// order is all that a step needs to know, so that it shares nothing with the
// loop.
type order struct {
	op     op
	task   assignment.Task
	id     string           // container id, or empty
	pid    int              // of the container
	status taskstate.Status // as last reported
	host   host
	wait   time.Duration
	turn   <-chan struct{} // see task
	first  bool            // it is told to stop for the first time

	isRestart bool // by the node, without a leader

	memberKey
	role     role
	owner    assignment.Task   // the whole assignment, of which task is this container's share
	holderID string            // of the container that holds the network
	labels   map[string]string // of the container
}

// launch takes one step of a container, in the goroutine of that container.
func (e *Executor) launch(ctx context.Context, m *member, what op) {
	t := m.owner
	o := order{
		op: what, task: m.task, id: m.id, pid: m.status.PID, status: m.status, host: e.host,
		memberKey: m.memberKey, role: m.role, turn: t.turn, owner: t.main.task, holderID: t.holder().id,
		isRestart: t.isRestartedLocally(),
	}
	if m.container != nil {
		o.labels = m.container.Labels
	}
	if what == pause {
		o.wait = m.wait.Next()
	}
	if what == stop && m.health() == engine.Unhealthy && m.task.Desired < taskstate.Shutdown {
		m.unhealthy = true
	}
	if what == stop {
		e.noteStop(m)
		o.first, m.parted = !m.parted, true
	}
	if what == prepare && m == t.main {
		m.files = hasFiles(m.task)
	}
	if what == look {
		m.stale = false // whatever happens from here on makes it stale again
	}
	ctx, cancel := context.WithCancel(ctx)
	m.busy, m.cancel = what, cancel
	e.steps.Go(func() error {
		defer cancel()
		r := result{memberKey: o.memberKey, op: o.op, began: time.Now()}
		r.container, r.err = e.carefully(ctx, o)
		if r.err == nil {
			r.storage, r.err = e.finalStorage(ctx, o, r.container)
		}
		e.inbox.done(r)
		return nil
	})
}

// noteStop counts a task that is stopped although nodes may still send to it.
func (e *Executor) noteStop(m *member) {
	if m.alarm == nil {
		return
	}
	m.alarm.Stop()
	m.alarm = nil
	if !m.task.Withdrawn {
		e.metrics.withdrawTimeouts.Inc()
		e.log.Warn("stopping a task before all nodes have removed it from load balancing", "task", m.qualified(), "after", withdrawTime)
	}
}

// carefully takes a step that may panic: a task that nobody foresaw ends
// itself and not the worker.
func (e *Executor) carefully(ctx context.Context, o order) (c *engine.Container, err error) {
	defer func() {
		if p := recover(); p != nil {
			e.log.Error("step of a task panicked", "task", o.qualified(), "op", o.op, "panic", p, "stack", string(debug.Stack()))
			err = fmt.Errorf("%s: %v: %w", o.op, p, errdefs.ErrInternal)
		}
	}()
	return e.do(ctx, o)
}

func (e *Executor) do(ctx context.Context, o order) (*engine.Container, error) {
	switch o.op {
	case pause:
		return nil, (&backoff.Backoff{Min: o.wait, Max: o.wait}).Wait(ctx)
	case prepare:
		return e.prepare(ctx, o)
	case start:
		return e.startOrRecreate(ctx, o)
	case greet:
		return e.greet(ctx, o)
	case stop:
		e.awaitAccepted(ctx, o)
		return e.slotted(ctx, o, stopTime+graceOf(o.task), e.stop)
	case remove:
		if e.cfg.SaveLog != nil { // without a slot, which a new task may need
			if err := e.cfg.SaveLog(ctx, o.id); err != nil {
				return nil, err
			}
		}
		return e.slotted(ctx, o, makeTime, e.remove)
	case look:
		return e.slotted(ctx, o, lookTime, e.look)
	case clean:
		return nil, e.clean(o.task.ID)
	default:
		return nil, fmt.Errorf("unknown step %q: %w", o.op, errdefs.ErrInternal)
	}
}

// slotted takes a step when there is a slot for it, within its time.
func (e *Executor) slotted(ctx context.Context, o order, limit time.Duration, do func(context.Context, order) (*engine.Container, error)) (*engine.Container, error) {
	slots := e.slots[o.op]
	if err := slots.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer slots.Release(1)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return do(ctx, o)
}

// look sees what the task's container does. One of that name which is not the
// task's is none.
func (e *Executor) look(ctx context.Context, o order) (*engine.Container, error) {
	id := o.id
	if id == "" {
		id = runspec.ContainerName(containerName(o.task, e.cfg.NodeID), o.name)
	}
	c, err := e.cfg.Engine.Inspect(ctx, id)
	switch {
	case errdefs.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	case o.id == "" && !e.owns(c, o.memberKey):
		return nil, nil
	}
	e.reconnectSockets(o, c)
	return e.configured(ctx, o, c)
}

func (e *Executor) owns(c *engine.Container, key memberKey) bool {
	return c.Labels[ClusterLabel] == e.cfg.ClusterID && keyOf(c.Labels) == key
}

func (e *Executor) provideImage(ctx context.Context, o order, spec engine.Spec) error {
	if hooksOf(o.task).SelfImage {
		if err := e.provideSelfImage(ctx); err != nil {
			return err
		}
	}
	return e.puller.Provide(ctx, requestOf(o), spec.Config)
}

// build provides what a container needs, and returns its spec.
func (e *Executor) build(ctx context.Context, o order) (engine.Spec, error) {
	spec, err := containerSpec(o.task, e.cfg.ClusterID, o.host.node, o.host.apiVersion)
	if err != nil {
		return spec, err
	}
	o.join(&spec)
	if o.role == rolePause {
		return e.buildPause(ctx, o, spec)
	}
	if cpus := o.host.capacity.NanoCPUs; cpus > 0 { // the engine refuses a higher limit
		spec.HostConfig.NanoCPUs = min(spec.HostConfig.NanoCPUs, cpus)
	}
	o.assignResources(&spec)
	o.labelLog(&spec)
	if err := e.provideImage(ctx, o, spec); err != nil {
		return spec, err
	}
	if spec, err = e.withSockets(o.task, spec); err != nil {
		return spec, err
	}
	if err := e.mountSourceSocket(o.task, &spec); err != nil {
		return spec, err
	}
	if o.role == roleMain {
		spec.HostConfig.Mounts = withAnonymous(o.task, spec.HostConfig.Mounts)
	}
	if err := e.provideVolumes(ctx, o.task, spec.HostConfig.Mounts); err != nil {
		return spec, taskstate.ReasonVolume.Wrap(err)
	}
	if err := createSources(o.task, spec.HostConfig); err != nil {
		return spec, err
	}
	if err := e.configureDriver(o, &spec); err != nil {
		return spec, err
	}
	if o.ownsNetwork() {
		attachment, err := e.attach(ctx, o.task, o.isRestart)
		if err != nil {
			return spec, err
		}
		spec = attached(spec, attachment)
	}
	if spec, err = e.deliver(o, spec); err != nil {
		return spec, err
	}
	return e.withFeatures(ctx, o, spec)
}

func requestOf(o order) pull.Request {
	t, run := o.task, hooksOf(o.task)
	if o.isRestart && run.Pull != runspec.PullNever {
		run.Pull = runspec.PullMissing // the node has dropped the credentials, and may be cut off
	}
	return pull.Request{
		Image: t.Spec.Task.ContainerSpec.Image, Auth: t.Spec.RegistryAuth, Service: t.ServiceName, Turn: o.turn,
		Platform: run.Platform, Policy: run.Pull, ID: run.ImageID,
	}
}

func (e *Executor) prepare(ctx context.Context, o order) (*engine.Container, error) {
	spec, err := e.build(ctx, o)
	if err != nil {
		return nil, err
	}
	return e.slotted(ctx, o, makeTime, func(ctx context.Context, o order) (*engine.Container, error) {
		id, err := e.cfg.Engine.Create(ctx, spec)
		if err == nil {
			return &engine.Container{Summary: engine.Summary{ID: id, Name: spec.Name, Labels: spec.Config.Labels, State: engine.Created}}, nil
		}
		if !errdefs.IsConflict(err) && !errdefs.IsAlreadyExists(err) {
			return nil, err
		}
		return e.adopt(ctx, o, spec.Endpoints, err)
	})
}

// attach makes the networks of a task ready for it.
func (e *Executor) attach(ctx context.Context, t assignment.Task, isRestart bool) (engine.Attachment, error) {
	if isRestart {
		t.Status.State = taskstate.Running // as the managers see it, so that it does not ask them for an address
	}
	if len(t.Networks) == 0 {
		return engine.Attachment{}, nil
	}
	if e.cfg.Network == nil {
		return engine.Attachment{}, apierr.Precondition("network %s is not available on this node", t.Networks[0].NetworkID)
	}
	return e.cfg.Network.Attach(ctx, t)
}

// adopt takes the container that has the task's name already, if it is the
// task's: an earlier try, or an earlier daemon, has made it. One that has never
// started and was not connected to all its networks is connected now.
func (e *Executor) adopt(ctx context.Context, o order, endpoints []engine.Endpoint, conflict error) (*engine.Container, error) {
	c, err := e.cfg.Engine.Inspect(ctx, runspec.ContainerName(containerName(o.task, e.cfg.NodeID), o.name))
	switch {
	case errdefs.IsNotFound(err) || err == nil && c.State == engine.Removing:
		return nil, fmt.Errorf("%w: %w", errdefs.ErrUnavailable, conflict) // on its way out
	case err != nil:
		return nil, err
	case !e.owns(c, o.memberKey):
		return nil, conflict
	case c.State != engine.Created || !c.Partial:
		return e.configured(ctx, o, c)
	}
	for _, ep := range endpoints {
		if err := e.cfg.Engine.Connect(ctx, c.ID, ep); err != nil {
			return nil, fmt.Errorf("connecting container failed: %w", err)
		}
	}
	o.id = c.ID
	return e.look(ctx, o)
}

func (e *Executor) start(ctx context.Context, o order) (*engine.Container, error) {
	if err := e.checkExtraReplica(ctx, o); err != nil {
		return nil, err
	}
	release, err := e.admit(ctx, o.owner, o.id)
	if err != nil {
		return nil, err
	}
	defer release()
	if err := e.bindSubpaths(ctx, o); err != nil {
		return nil, err
	}
	if err := e.startExclusively(ctx, o); err != nil {
		return nil, err
	}
	return e.look(ctx, o)
}

func (e *Executor) stop(ctx context.Context, o order) (*engine.Container, error) {
	opts := engine.StopOptions{Grace: e.farewell(ctx, o)}
	if err := e.cfg.Engine.Stop(ctx, o.id, opts); err != nil && !errdefs.IsNotFound(err) && !errdefs.IsNotModified(err) {
		return nil, fmt.Errorf("stopping container failed: %w", err)
	}
	return e.look(ctx, o)
}

func graceOf(t assignment.Task) time.Duration {
	if grace := stopGrace(t); grace != nil {
		return *grace
	}
	return time.Hour // only the container knows its own
}

// stopGrace is the grace period that the service gives a task; nil: it leaves
// that to the engine.
func stopGrace(t assignment.Task) *time.Duration {
	if t.Spec == nil || t.Spec.Task.ContainerSpec == nil {
		return nil
	}
	return t.Spec.Task.ContainerSpec.StopGracePeriod
}

func (e *Executor) remove(ctx context.Context, o order) (*engine.Container, error) {
	err := e.cfg.Engine.Remove(ctx, o.id)
	switch {
	case err == nil || errdefs.IsNotFound(err):
		return nil, nil
	case errdefs.IsConflict(err): // it is being removed already
		return nil, fmt.Errorf("%w: %w", errdefs.ErrUnavailable, err)
	default:
		return nil, fmt.Errorf("removing container failed: %w", err)
	}
}

// clean removes the files of a task.
func (e *Executor) clean(taskID string) error {
	if e.cfg.TaskVolumes != nil {
		if err := e.cfg.TaskVolumes.Remove(taskID); err != nil {
			return fmt.Errorf("removing the volumes of the task failed: %w", err)
		}
	}
	if e.cfg.Files == nil {
		return nil
	}
	if err := e.cfg.Files.Remove(taskID); err != nil {
		return fmt.Errorf("removing the files of the task failed: %w", err)
	}
	return nil
}

// takeResult takes in what came of a step.
func (e *Executor) takeResult(r result, touched map[string]bool) {
	m := e.member(r.memberKey)
	if m == nil || m.busy != r.op {
		return
	}
	m.busy, m.cancel = none, nil
	touched[r.taskID] = true
	e.metrics.observe(r)
	switch {
	case r.op == pause:
		m.stale = true // time has passed: look first
	case r.op == clean && r.err == nil:
		m.files = false
		m.wait.Reset()
	case r.op == greet && r.err == nil:
		m.greeted, m.stale = true, true
		m.wait.Reset()
	case r.err == nil:
		m.owner.storage = cmp.Or(r.storage, m.owner.storage)
		m.container, m.fenced = r.container, e.fenced(r.container)
		m.watched = m.watched || r.op == start || running(r.container)
		m.id = ""
		if r.container != nil {
			m.id = r.container.ID
		}
		if r.op != look { // looking comes before each try
			m.wait.Reset()
		}
	default:
		e.takeError(m, r)
	}
}
