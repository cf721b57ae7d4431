package operation

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"shoal/core/volumerpc"
	"shoal/internal/text/plain"
	"shoal/manager/plan/control"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// These errors become PersistentVolume.FailoverProblem, so their text must not change with time.
var (
	errUnconfirmed = errors.New("its node has not confirmed the lease; if this lasts, upgrade that node or check its daemon log")
	errSuspended   = errors.New("rescheduling is suspended, because too many nodes became unreachable at once")
	errUnchecked   = errors.New("the images and bind sources of its tasks are being checked on another node")
)

// fixableError is a problem with the step that ends it.
type fixableError struct{ cause, fix string }

func (e fixableError) Error() string { return e.cause }

// withFix returns an error whose text has the fix, if there is one.
func withFix(err error) error {
	if fixable, ok := errors.AsType[fixableError](err); ok {
		return fmt.Errorf("%w; %s", err, fixable.fix)
	}
	return err
}

// describeProblem returns FailoverProblem and FailoverFix for an error, which may be nil.
func describeProblem(err error) (problem, fix string) {
	if err == nil {
		return "", ""
	}
	fixable, _ := errors.AsType[fixableError](err)
	return plain.Line(err.Error(), maxErrorBytes), plain.Line(fixable.fix, maxErrorBytes)
}

// forecast returns why a volume would not fail over if its node renewed the lease no more.
func (pl *failoverPlanner) forecast(p *state.PersistentVolume) error {
	then := *pl
	then.now = pl.now.Add(-pl.silence)
	return cmp.Or(then.checkFailover(p), control.CheckFailoverManagers(pl.v))
}

// checkFailover returns why a volume and those that share a task with it must not fail over.
func (pl *failoverPlanner) checkFailover(p *state.PersistentVolume) error {
	if binding.Unverified(pl.v, p) {
		return errors.New("not all nodes have reported since the cluster was restored")
	}
	for _, s := range binding.Services(pl.v, p) {
		if err := control.CheckFailoverMounts(pl.v, &s.Spec); err != nil {
			return err
		}
	}
	if !p.Location.Driver.Local() {
		return cmp.Or(pl.checkFence(p), pl.checkRequirements(p))
	}
	first, d := standbyCopy(pl.v, p.ID, standbyComplete), need{tool: volumerpc.Rsync}
	for _, m := range group(pl.v, p) {
		err := pl.checkStandby(m, first)
		if err != nil && m != p {
			err = fmt.Errorf("its tasks also need volume %s, and %w", pl.ref(m), err)
		}
		if err != nil {
			return err
		}
		d.copies = append(d.copies, newCopy{volume: m, onNode: first.Location.NodeID})
	}
	if _, err := pl.target(first.Location.NodeID, d); err != nil {
		return fmt.Errorf("its standby copy is unavailable: %w", err)
	}
	return pl.checkRequirements(group(pl.v, p)...)
}

func (pl *failoverPlanner) checkRequirements(volumes ...*state.PersistentVolume) error {
	for _, p := range volumes {
		for _, r := range failoverRequirements(pl.v, p) {
			if err := pl.verdict(r); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkStandby checks one volume of a group, whose copies must all show the instant of first.
func (pl *Planner) checkStandby(p *state.PersistentVolume, first *state.VolumeSnapshot) error {
	settings, lease, s := pl.v.FailoverOf(p), pl.v.LeaseOf(p), standbyCopy(pl.v, p.ID, standbyComplete)
	switch {
	case settings == nil:
		return errors.New("it has no failover")
	case lease == nil:
		return errUnconfirmed
	case s == nil || s.SourceID != p.Location.ID: // an earlier copy would undo a restore
		return errors.New("it has no standby copy of its current data" + refreshFailure(pl.v, p))
	case s.Location.NodeID != first.Location.NodeID || !s.StartedAt.Equal(first.StartedAt):
		return errors.New("their standby copies were not made together")
	case losesNothing(pl.v, p):
		return nil
	case wasDrained(pl.v, p):
		return pl.errLacksLastWrites(p)
	}
	// A partitioned task accepts writes until its lease ends.
	lastWrite := cmp.Or(lease.EndedAt, pl.now.Add(lease.Duration))
	if lastWrite.Sub(s.StartedAt) > settings.MaxLoss {
		return fmt.Errorf("its standby copy of %s is too old for max_loss %s%s",
			s.StartedAt.UTC().Format(time.RFC3339), settings.MaxLoss, refreshFailure(pl.v, p))
	}
	return nil
}

// refreshFailure returns a suffix that says why the last refresh of a standby copy failed, or "".
func refreshFailure(v *state.View, p *state.PersistentVolume) string {
	for op := range v.OperationsOfVolume(p.ID) {
		if op.Type == typeStandby && op.Done && op.Error != "" && op.Error != state.Superseded {
			return "; the last refresh failed: " + op.Error
		}
	}
	return ""
}
