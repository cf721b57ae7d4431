package release

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Rollback plans to deploy the content of an earlier revision as the next one.
func (p *Planner) Rollback(r appspec.Rollback) (result appspec.Result, err error) {
	if err := p.checkInstalled(); err != nil {
		return result, err
	}
	target, err := p.rollbackTarget(r)
	if err != nil {
		return result, err
	}
	if err := p.claimStack(false); err != nil {
		return result, err
	}
	var restore *state.DataRestore
	if r.WithData {
		if restore, err = p.restoreOf(target.Number); err != nil {
			return result, fmt.Errorf("cannot restore the data of revision %d: %w", target.Number, err)
		}
	}
	c := p.content(target.Number)
	d := stackspec.Deploy{Spec: c.Spec, Plan: r.Plan, Rollback: true, RerunJobs: r.RerunJobs}
	d.SkipJobs = !r.RerunJobs && p.jobsAreDone(target.Number)
	plan, err := p.preview(c, d, restore)
	if err == nil && r.WithData {
		result.Volumes, err = p.checkRestore(plan)
	}
	if err != nil {
		return result, err
	}
	number := plan.Out.Revision
	p.begin(appspec.OpRollback, number, r.Options)
	p.release.RerunJobs = r.RerunJobs
	p.release.WithData = r.WithData
	p.release.Operation.Steps = p.withHooks(c, number, appspec.PreRollback, appspec.PostRollback, newStep(appspec.StepDeploy, number))
	p.placeWait(r.Wait)
	p.addRevision(c, appspec.Revision{Status: appspec.PendingRollback, RollbackTo: target.Number, Description: r.Description})
	result.Plan = &plan.Out
	result.Operation = p.release.Operation
	result.RollbackTo = target.Number
	return result, nil
}

func (p *Planner) rollbackTarget(r appspec.Rollback) (*appspec.Revision, error) {
	number := cmp.Or(r.To, appspec.RollbackTarget(Present(p.v, p.release).History, r.WithData))
	switch target := p.revision(number); {
	case number == 0 && r.WithData:
		return nil, apierr.Precondition("release %s has no snapshot from before an upgrade: omit --with-data", p.Name)
	case number == 0:
		return nil, apierr.Precondition(`release %s has no earlier revision that succeeded and differs: see "shoal app history %[1]s"`, p.Name)
	case target == nil:
		return nil, revisionNotFound(p.Name, number)
	default:
		return target, nil
	}
}

// PlanStackRollback rolls back any stack. If a chart is attached to the revision that it restores, it is also the
// rollback of the release, whose status and next upgrade then start from that revision. It runs no hooks.
func PlanStackRollback(v *state.View, r Request, o deploy.Rollback, now time.Time) (*deploy.StackPlan, error) {
	plain, err := deploy.PlanRollback(v, r.Name, o, now, id.New)
	if err != nil || !plain.Out.Changed {
		return plain, err
	}
	p := NewPlanner(v, r, now)
	to := plain.Out.RollbackTo
	isAttached := v.StackRevision(r.Name, to).Chart != nil && query.Deref(p.release).OwnsStack && p.revision(to) != nil
	if !isAttached {
		return plain, nil
	}
	if _, err := p.Rollback(appspec.Rollback{NoHooks: true, To: to, WithData: o.WithData, RerunJobs: o.RerunJobs}); err != nil {
		return nil, err
	}
	step, c := &p.release.Operation.Steps[0], p.content(to)
	step.State = appspec.StepRunning
	step.StartedAt = p.now
	plan, err := p.startDeploy(step, c)
	if err != nil {
		return nil, err
	}
	plan.Changes = p.Changes()
	plan.Out.RollbackTo = to
	plan.Out.Changed = true
	if slices.ContainsFunc(c.Hooks, runsInRollback) {
		plan.Out.Warnings = append(plan.Out.Warnings, `the chart's rollback hooks do not run; only "shoal app rollback" runs them`)
	}
	return plan, nil
}

func runsInRollback(h appspec.Hook) bool {
	return slices.Contains(h.Events, appspec.PreRollback) || slices.Contains(h.Events, appspec.PostRollback)
}
