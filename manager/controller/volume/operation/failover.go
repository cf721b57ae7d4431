package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	// leaseMargin is how long after its end a lease still counts, for a late guard and for clocks
	// that run at different rates.
	leaseMargin = 5 * time.Second
	// failoverPause follows a failed promotion, and the return of the volume's node.
	failoverPause = 15 * time.Second
	// takeoverTime is how long a new leader trusts what the previous one knew of the standby's node.
	takeoverTime = 10 * time.Second
)

// Failover grants leases to nodes. When that of a volume has ended, it promotes the standby copy, or fences the node.
// It owns Lease, Fence, DrainedLocation, FailoverProblem, FailoverFix and LastFailover of PersistentVolume.
type Failover struct {
	operations *Controller
	suspended  func() bool

	mu        sync.Mutex
	renewedAt map[string]time.Time // by node ID
}

// NewFailover returns the failover controller. It promotes nothing while suspended, which may be nil, returns true.
func (c *Controller) NewFailover(suspended func() bool) *Failover {
	if suspended == nil {
		suspended = func() bool { return false }
	}
	return &Failover{operations: c, suspended: suspended, renewedAt: map[string]time.Time{}}
}

// Run reconciles the volumes with failover until ctx ends.
func (f *Failover) Run(ctx context.Context) error {
	config := f.operations.config
	termStart := time.Now() // an earlier leader may have renewed any lease until now
	standbys := newPreparer(f.operations)
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wg.Go(func() { standbys.run(ctx) })
	queue := controller.Queue{
		Store: config.Store, Kind: state.KindPersistentVolume, Pace: controller.Every(100 * time.Millisecond),
		All: func(v *state.View, dirty map[string]bool) {
			for p := range v.PersistentVolumes("") {
				dirty[p.ID] = true
			}
		},
		Touched: touchedFailovers,
		Plan: func(v *state.View, volumeID string, now time.Time) (controller.Result, error) {
			p := v.PersistentVolume(volumeID)
			if p != nil && p.Fence != nil && v.FenceOf(p) == nil { // failover may be turned on again
				next := *p
				next.Fence = nil
				return controller.Result{Changes: []state.Change{state.Put(&next)}}, nil
			}
			if v.FailoverOf(p) == nil {
				return controller.Result{}, nil
			}
			renewedAt := f.silentSince(p.Location.NodeID, termStart)
			pl := &failoverPlanner{
				v: v, seed: fmt.Sprint("failover", volumeID, v.Index(), now.UnixNano()), now: now, used: config.Used,
				termStart: termStart, hasRenewed: renewedAt.After(termStart), suspended: f.suspended(), verdict: standbys.verdict,
				silence: time.Since(renewedAt), // by the monotonic clock
				peers:   config.Peers,
			}
			wait := pl.reconcile(p)
			return controller.Result{Changes: pl.changes, Due: now.Add(wait)}, nil
		},
	}
	return queue.Run(ctx)
}

// touchedFailovers adds the volumes of changed services, whose tasks may need other images.
func touchedFailovers(v *state.View, events []state.Event, dirty map[string]bool) {
	touchedVolumes(v, events, dirty)
	for _, e := range events {
		s, isService := e.Object().(*state.Service)
		if !isService {
			continue
		}
		for _, m := range binding.Mounts(&s.Spec.TaskTemplate) {
			for p := range v.VolumesNamed(m.Source) {
				dirty[p.ID] = true
			}
		}
	}
}

// failoverPlanner plans for one volume, with what only the leader knows.
type failoverPlanner struct {
	Planner
	termStart  time.Time
	hasRenewed bool          // the volume's node has, in this term
	silence    time.Duration // since its last renewal
	suspended  bool
	verdict    func(requirements) error
	peers      func() []query.Peer // optional
}

// reconcile plans the next change for a volume. It returns how soon to plan again.
func (pl *failoverPlanner) reconcile(p *state.PersistentVolume) time.Duration {
	pl.changes = markLeased(pl.v, p)
	next, lease, wait := *p, pl.v.LeaseOf(p), recheckEvery
	var problem error
	switch {
	case pl.recordOutage(p):
		return wait
	case pl.v.FenceOf(p) != nil:
		problem = pl.fence(p)
		wait = fencePace
		if problem == nil {
			return wait
		}
	case pl.v.Fenced(p) && awaited(pl.v, p):
		problem, wait = pl.failOver(p), time.Second
		if problem == nil {
			return wait
		}
	case pl.v.Fenced(p) && ready(pl.v.Node(p.Location.NodeID)):
		next.Lease = nil // after a reboot, a node does not renew the lease of an unused volume
	case pl.v.Fenced(p):
		problem = pl.checkFailover(p)
	case lease == nil && pl.endUnconfirmedLease(p):
		return wait
	case lease == nil:
		if pl.v.VolumeHasTasks(p) || p.Location.ID != "" && awaited(pl.v, p) {
			problem = errUnconfirmed
		}
	case pl.silence < lease.Duration+leaseMargin:
		problem, wait = pl.forecast(p), min(wait, lease.Duration+leaseMargin-pl.silence)
	default:
		ended := *lease
		ended.EndedAt = pl.now.Add(lease.Duration - pl.silence).UTC()
		next.Lease = &ended
		pl.put(&next)
		return wait
	}
	isUnchecked := errors.Is(problem, errUnchecked)
	if isUnchecked {
		wait = min(wait, preparePace)
	}
	if !isUnchecked || pl.now.Sub(pl.termStart) >= takeoverTime {
		next.FailoverProblem, next.FailoverFix = describeProblem(problem)
	}
	if next.FailoverProblem != p.FailoverProblem || next.FailoverFix != p.FailoverFix || next.Lease != p.Lease {
		pl.put(&next)
	}
	return wait
}

// awaited reports whether a task is meant to run on a volume. Any other volume can wait for its node without loss.
func awaited(v *state.View, p *state.PersistentVolume) bool {
	wanted := func(t *state.Task) bool { return t.Desired <= taskstate.Complete && !t.Status.State.Terminal() }
	// A request names only the first of the volumes that tie its task to a node.
	leadsHere := func(named *state.PersistentVolume) bool {
		return named == p || named.Location.NodeID == p.Location.NodeID && related(v, named, p)
	}
	for _, s := range binding.Services(v, p) {
		for t := range v.TasksOfService(s.ID) {
			if t.NodeID != "" || !wanted(t) {
				continue
			}
			r := query.Deref(binding.Resolve(v, t))
			if slices.ContainsFunc(slices.Concat(r.Anchors, query.Deref(r.Conflict).Volumes), leadsHere) {
				return true
			}
		}
	}
	return slices.ContainsFunc(slices.Collect(v.TasksOfVolume(p.ID)), wanted)
}

// failOver plans the next step towards the failover of a volume whose lease has ended, or returns why there will be none.
func (pl *failoverPlanner) failOver(p *state.PersistentVolume) error {
	if n := pl.v.Node(p.Location.NodeID); ready(n) && pl.now.Sub(n.ReturnedAt).Abs() < failoverPause {
		return nil // it is about to renew the lease
	}
	if pl.suspended {
		return errSuspended
	}
	if err := cmp.Or(pl.checkFailover(p), pl.checkRestart(p)); err != nil {
		return err
	}
	if !p.Location.Driver.Local() {
		pl.beginFence(p)
		return nil
	}
	for op := range pl.v.OperationsOfVolume(p.ID) {
		if op.Failover && op.Error != "" && pl.now.Sub(op.UpdatedAt) < failoverPause {
			return fmt.Errorf("the promotion failed: %s", op.Error)
		}
	}
	for _, m := range group(pl.v, p) {
		op := pl.v.VolumeOperation(m.Operation)
		if op != nil && (op.Parts[0].From.NodeID == p.Location.NodeID || op.Parts[0].To.NodeID == p.Location.NodeID) {
			pl.changes = append(pl.changes, planFailure(pl.v, op, "its node was lost, and the volume fails over", pl.now)...)
		}
		if op != nil || !pl.v.Fenced(m) {
			return nil
		}
	}
	op, err := pl.Promote(p.ID)
	if err == nil {
		op.Failover = true
	}
	return err
}

// awaitsLease reports whether a task may still run on an unreachable node, whose guard will stop it.
func awaitsLease(v *state.View, op *state.VolumeOperation) bool {
	return op.Step == stepStop && slices.ContainsFunc(op.Parts, func(part state.VolumePart) bool {
		p := v.PersistentVolume(part.VolumeID)
		return v.LeaseOf(p) != nil && !v.Fenced(p) && down(v, p.Location.NodeID)
	})
}

// fencedOff reports whether the guard has stopped a task, and the orchestrator has replaced it.
func fencedOff(v *state.View, t *state.Task, part state.VolumePart) bool {
	return t.Desired >= taskstate.Shutdown && v.Fenced(v.PersistentVolume(part.VolumeID))
}

// endFencedTasks records that the guard has stopped the tasks on the volumes that an operation replaces.
func endFencedTasks(v *state.View, op *state.VolumeOperation, now time.Time) (changes []state.Change) {
	for _, part := range op.Parts {
		if p := v.PersistentVolume(part.VolumeID); v.Fenced(p) {
			changes = append(changes, binding.EndTasksOnNode(v, p, now)...)
		}
	}
	return changes
}

func failoverRecord(v *state.View, p *state.PersistentVolume, now time.Time) *volumespec.FailoverRecord {
	s := standbyCopy(v, p.ID, standbyComplete)
	record := &volumespec.FailoverRecord{
		At: now, From: binding.Hostname(v, p), To: v.Hostname(s.Location.NodeID), LostFrom: s.StartedAt, LostTo: p.Lease.EndedAt,
	}
	if losesNothing(v, p) {
		record.LostTo = record.LostFrom
	}
	return record
}
