package operation

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"shoal/api/assignment"
	"shoal/api/volumespec"
	"shoal/internal/plain"
	"shoal/internal/taskstate"
	"shoal/manager/binding"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

const (
	// leaseMargin is how long after its end a lease still counts, for a late guard and for clocks
	// that run at different rates.
	leaseMargin = 5 * time.Second
	// failoverPause follows a failed promotion, and the return of the volume's node.
	failoverPause = 15 * time.Second
)

// Failover grants leases to nodes, and promotes the standby copies of volumes whose lease has ended.
// It owns Lease, FailoverProblem and LastFailover of PersistentVolume.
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
	queue := controller.Queue{
		Store: config.Store, Kind: state.KindPersistentVolume, Pace: controller.Every(100 * time.Millisecond),
		All: func(v *state.View, dirty map[string]bool) {
			for p := range v.PersistentVolumes("") {
				dirty[p.ID] = true
			}
		},
		Touched: touchedVolumes,
		Plan: func(v *state.View, volumeID string, now time.Time) (controller.Result, error) {
			p := v.PersistentVolume(volumeID)
			if v.FailoverOf(p) == nil {
				return controller.Result{}, nil
			}
			pl := &Planner{v: v, seed: fmt.Sprint("failover", volumeID, v.Index(), now.UnixNano()), now: now, used: config.Used}
			silence := time.Since(f.silentSince(p.Location.NodeID, termStart)) // by the monotonic clock
			wait := pl.reconcileFailover(p, silence, f.suspended())
			return controller.Result{Changes: pl.changes, Due: now.Add(wait)}, nil
		},
	}
	return queue.Run(ctx)
}

// reconcileFailover plans the next change for a volume whose node has not renewed its leases
// for the time silence. It returns how soon to plan again.
func (pl *Planner) reconcileFailover(p *state.PersistentVolume, silence time.Duration, suspended bool) time.Duration {
	pl.changes = markLeased(pl.v, p)
	next, lease, wait := *p, pl.v.LeaseOf(p), recheckEvery
	var problem error
	switch {
	case pl.v.Fenced(p) && awaited(pl.v, p):
		problem, wait = pl.failOver(p, suspended), time.Second
		if problem == nil {
			return wait
		}
	case pl.v.Fenced(p) && ready(pl.v.Node(p.Location.NodeID)):
		next.Lease = nil // after a reboot, a node does not renew the lease of an unused volume
	case pl.v.Fenced(p):
		problem = pl.checkFailover(p)
	case lease == nil:
		if pl.v.VolumeHasTasks(p) || p.Location.ID != "" && awaited(pl.v, p) {
			problem = errUnconfirmed
		}
	case silence < lease.Duration+leaseMargin:
		problem, wait = pl.forecast(p, silence), min(wait, lease.Duration+leaseMargin-silence)
	default:
		ended := *lease
		ended.EndedAt = pl.now.Add(lease.Duration - silence).UTC()
		next.Lease = &ended
		pl.put(&next)
		return wait
	}
	next.FailoverProblem = ""
	if problem != nil {
		next.FailoverProblem = plain.Line(problem.Error(), maxErrorBytes)
	}
	if next.FailoverProblem != p.FailoverProblem || next.Lease != p.Lease {
		pl.put(&next)
	}
	return wait
}

// awaited reports whether a task is meant to run on a volume. Any other volume can wait for its node without loss.
func awaited(v *state.View, p *state.PersistentVolume) bool {
	wanted := func(t *state.Task) bool { return t.Desired <= taskstate.Complete && !t.Status.State.Terminal() }
	for _, s := range binding.Services(v, p) {
		for t := range v.TasksOfService(s.ID) {
			if t.NodeID != "" || !wanted(t) {
				continue
			}
			if r := binding.Resolve(v, t); r != nil && (slices.Contains(r.Anchors, p) || r.Conflict != nil && slices.Contains(r.Conflict.Volumes, p)) {
				return true
			}
		}
	}
	return slices.ContainsFunc(slices.Collect(v.TasksOfVolume(p.ID)), wanted)
}

// failOver plans the next step towards the promotion of a fenced volume, or returns why there will be none.
func (pl *Planner) failOver(p *state.PersistentVolume, suspended bool) error {
	if n := pl.v.Node(p.Location.NodeID); ready(n) && pl.now.Sub(n.ReturnedAt).Abs() < failoverPause {
		return nil // it is about to renew the lease
	}
	if suspended {
		return errSuspended
	}
	if err := pl.checkFailover(p); err != nil {
		return err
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

// endFencedTasks records that the guard has stopped the tasks on the volumes that an operation
// replaces. That frees their stable identities.
func endFencedTasks(v *state.View, op *state.VolumeOperation, now time.Time) (changes []state.Change) {
	for _, part := range op.Parts {
		p := v.PersistentVolume(part.VolumeID)
		for t := range v.TasksOfVolume(p.ID) {
			if v.Fenced(p) && t.NodeID == p.Location.NodeID {
				next := *t
				next.Status = taskstate.Status{
					State: taskstate.Shutdown, At: now, Message: "shutdown", Err: assignment.MessageLeaseEnded, ContainerID: t.Status.ContainerID,
				}
				changes = append(changes, state.Put(&next))
			}
		}
	}
	return changes
}

func failoverRecord(v *state.View, p *state.PersistentVolume, now time.Time) *volumespec.FailoverRecord {
	s := standbyCopy(v, p.ID, standbyComplete)
	return &volumespec.FailoverRecord{
		At: now, From: binding.Hostname(v, p), To: v.Hostname(s.Location.NodeID), LostFrom: s.StartedAt, LostTo: p.Lease.EndedAt,
	}
}
