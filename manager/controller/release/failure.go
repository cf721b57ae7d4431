package release

import (
	"slices"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// fail drops the steps after one that has failed, and either starts the recovery or ends
// the operation. A recovery that fails is not recovered from, so every operation ends.
func (p *Planner) fail(s appspec.Step) {
	r := p.release
	op, cause := &r.Operation, p.failPostponed()+s.String()+": "+s.Error
	recovering := op.Error != ""
	if recovering {
		op.Error += "; then " + cause
	} else {
		op.Error = cause
	}
	r.Cancelled = false
	op.Steps = slices.DeleteFunc(op.Steps, func(s appspec.Step) bool { return s.State == appspec.StepPending })
	var recovery []appspec.Step
	switch op.Type {
	case appspec.OpTest:
	case appspec.OpUninstall:
		recovery = p.failUninstall(s)
	default:
		p.markFailed(s, cause)
		if !recovering {
			recovery = p.recovery(s)
		}
	}
	if op.Steps = append(op.Steps, recovery...); len(recovery) == 0 {
		p.finish()
	}
}

func (p *Planner) markFailed(s appspec.Step, cause string) {
	latest := p.latest()
	if latest.Status == appspec.Failed {
		return
	}
	if latest.Description != "" {
		cause += " (" + latest.Description + ")"
	}
	latest.Status, latest.Description, latest.UpdatedAt = appspec.Failed, "Failed: "+cause, p.now
	if s.Type == appspec.StepHook {
		latest.FailedHook = &s
	}
	// The services may have converged, but no rollback is to return to them.
	if r := p.v.StackRevision(p.Name, latest.Number); r != nil && r.Chart != nil && r.Outcome != stackspec.RolledBack {
		failed := *r
		failed.Outcome = stackspec.Failed
		p.add(state.Put(&failed))
	}
}

// recovery returns the steps that undo a failed install, upgrade or rollback. They restore
// no data themselves: that would discard the writes since the snapshot without being asked to.
func (p *Planner) recovery(failed appspec.Step) []appspec.Step {
	r := p.release
	deployed, isDeployed := r.Deployed()
	switch {
	case r.Atomic && isDeployed:
		r.NoHooks = r.NoHooks || failed.Type == appspec.StepSnapshot // nothing has changed yet
		return p.redeploy(deployed.Number)
	case r.Atomic && r.OwnsStack:
		return []appspec.Step{newStep(appspec.StepRemove, r.Operation.Revision)}
	}
	return nil
}

// ran reports whether the operation has started a step of this type.
func (p *Planner) ran(t appspec.StepType) bool {
	return slices.ContainsFunc(p.release.Operation.Steps, func(s appspec.Step) bool { return s.Type == t && !s.StartedAt.IsZero() })
}

// redeploy adds a rollback to a revision to the history, and returns its steps.
func (p *Planner) redeploy(to uint64) []appspec.Step {
	c := p.content(to)
	// A service that has rolled itself back already has the number.
	number := max(p.release.NextRevision, p.v.LastStackRevision(p.Name)+1, p.v.LastServiceRevision(p.Name))
	p.release.NextRevision = number
	p.addRevision(c, appspec.Revision{Status: appspec.PendingRollback, RollbackTo: to})
	return p.withHooks(c, number, appspec.PreRollback, appspec.PostRollback, newStep(appspec.StepDeploy, number))
}

// failUninstall leaves the release as it was if nothing has been removed, and otherwise
// completes the removal.
func (p *Planner) failUninstall(s appspec.Step) []appspec.Step {
	if s.Type == appspec.StepHook {
		p.latest().FailedHook = &s
	}
	if !p.ran(appspec.StepRemove) {
		return nil
	}
	p.release.KeepHistory = true // so that the error can be read
	if s.Type == appspec.StepHook || s.StartedAt.IsZero() {
		return []appspec.Step{newStep(appspec.StepRemove, s.Revision)}
	}
	p.markUninstalled() // the stack controller continues the removal
	return nil
}
