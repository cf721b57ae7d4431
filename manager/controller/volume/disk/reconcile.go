package disk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/volumerpc"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// remountEvery applies while a task or an operation waits for its disk, or uses it without a container.
	remountEvery = volumerpc.MountTime / 6
	// checkEvery applies to the mounts of running tasks.
	checkEvery = time.Minute
	// sweepEvery limits the searches for a stray attachment, which take a call for each node.
	sweepEvery = 5 * time.Minute
)

// Config is what a Reconciler needs.
type Config struct {
	Store controller.Store
	Agent func(nodeID string) volumerpc.Agent
}

// Reconciler runs on the leader. It is safe for concurrent use with different disks.
type Reconciler struct {
	cfg Config

	mu      sync.Mutex
	lanes   map[laneKey]*lane
	avoided map[string]string // the node whose controller has failed last, by driver
	sweptAt map[sweepKey]time.Time
}

type sweepKey struct{ locationID, nodeID string }

// New returns a Reconciler.
func New(cfg Config) *Reconciler {
	return &Reconciler{cfg: cfg, lanes: map[laneKey]*lane{}, avoided: map[string]string{}, sweptAt: map[sweepKey]time.Time{}}
}

// Reconcile takes a disk as far as it can go now. It returns when to call it again, or 0 if only after a change.
func (r *Reconciler) Reconcile(ctx context.Context, locationID string) (time.Duration, error) {
	type attempt struct {
		verb                 volumerpc.DiskVerb
		nodeID, attachmentID string
		isEvicting           bool // so that a failed mount is replaced as soon as its tasks have stopped
	}
	attemptOf := func(c call) attempt {
		return attempt{c.verb, c.attachment.NodeID, c.attachment.ID, len(c.attachment.Evicted) > 0}
	}
	tried := map[attempt]bool{}
	var failures error
	for ctx.Err() == nil {
		s := newSubject(r.cfg.Store.View(), locationID, time.Now())
		calls := slices.DeleteFunc(s.calls(), func(c call) bool { return tried[attemptOf(c)] })
		plan := (*subject).decide
		if s.decide() == nil {
			if len(calls) == 0 {
				return s.nextCheck(), failures
			}
			tried[attemptOf(calls[0])] = true
			o := r.perform(ctx, s, calls[0])
			failures = errors.Join(failures, o.err)
			plan = func(s *subject) []state.Change { return s.record(o) }
		}
		err := r.cfg.Store.Update(ctx, func(v *state.View) ([]state.Change, error) { return plan(newSubject(v, locationID, time.Now())), nil })
		if err != nil {
			return 0, err
		}
	}
	return 0, ctx.Err()
}

func (s *subject) nextCheck() time.Duration {
	switch {
	case s.lingers():
		return linger / 4
	case len(s.calls()) == 0 && len(query.Deref(s.disk).Refusals) == 0:
		return 0
	case slices.ContainsFunc(s.users, func(nodeID string) bool { return s.isAwaited[nodeID] }):
		return remountEvery
	}
	return checkEvery
}

func (r *Reconciler) perform(ctx context.Context, s *subject, c call) outcome {
	o := r.send(ctx, s, c)
	needsDetachedDisk := c.verb == volumerpc.AttachDisk || c.verb == volumerpc.DeleteDisk
	if needsDetachedDisk && errdefs.IsFailedPrecondition(o.err) {
		r.sweep(ctx, s)
	}
	return o
}

func (r *Reconciler) send(ctx context.Context, s *subject, c call) outcome {
	request := s.requestFor(c)
	o := outcome{call: c, size: request.Parameters.Size}
	if c.isForNode() {
		o.driverTask = s.driverTask(c.attachment.NodeID)
		request.Recheck = o.driverTask != "" && o.driverTask != c.attachment.CheckedWith
	}
	switch {
	case c.isForNode():
		o.result, o.err = r.callNode(ctx, c.attachment.NodeID, request)
	case c.verb == volumerpc.CreateDisk && len(s.disk.Metadata) > 0:
		o.result, o.err = r.createWithMetadata(ctx, request, s.disk.Metadata)
	default:
		o.result, o.err = r.callController(ctx, request)
	}
	isTooSmall := o.result.Disk.Capacity > 0 && o.result.Disk.Capacity < o.size
	switch {
	case o.result.Foreign:
		o.err = errForeign
	case o.result.Fault != "":
		o.verb = volumerpc.MountDisk // GrowDisk checks the mount too
		o.err = errors.New(o.result.Fault)
	case o.result.Hung:
		o.verb = volumerpc.MountDisk
	case c.verb == volumerpc.ExpandDisk && isTooSmall:
		o.err = fmt.Errorf("it has reported success, but a size of %d bytes instead of %d", o.result.Disk.Capacity, o.size)
	}
	return o
}

// createWithMetadata omits the metadata for a driver that refuses unknown parameters. Such a driver refuses
// them every time, so a repetition ends in the same request. The options of the class take precedence.
func (r *Reconciler) createWithMetadata(ctx context.Context, request volumerpc.DiskRequest, metadata map[string]string) (volumerpc.DiskResult, error) {
	named := request
	named.Parameters.Options = maps.Clone(metadata)
	maps.Copy(named.Parameters.Options, request.Parameters.Options)
	result, err := r.callController(ctx, named)
	if errdefs.IsInvalidArgument(err) {
		return r.callController(ctx, request)
	}
	return result, err
}

// sweep detaches a disk from the nodes that confirm that they do not use it, and from those that are lost.
func (r *Reconciler) sweep(ctx context.Context, s *subject) {
	r.mu.Lock()
	maps.DeleteFunc(r.sweptAt, func(_ sweepKey, at time.Time) bool { return time.Since(at) >= sweepEvery })
	strays := slices.DeleteFunc(s.strays(), func(a state.DiskAttachment) bool { return !r.sweptAt[sweepKey{s.location.ID, a.NodeID}].IsZero() })
	r.mu.Unlock()
	for _, a := range strays {
		if a.Reason == state.DetachUnmounted && r.send(ctx, s, call{volumerpc.UnmountDisk, a}).err != nil {
			continue
		}
		if err := r.send(ctx, s, call{volumerpc.DetachDisk, a}).err; errdefs.IsUnavailable(err) || errdefs.IsAborted(err) {
			continue
		}
		r.mu.Lock()
		r.sweptAt[sweepKey{s.location.ID, a.NodeID}] = time.Now()
		r.mu.Unlock()
	}
}
