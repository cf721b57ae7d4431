package deploy

import (
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/task/cron"
)

// A rollback does not repeat work that its revision has completed: migration tools refuse
// a schema that is newer than they are, and the services would wait for them.

// decideJob decides whether a rollback runs a job.
func (p *StackPlan) decideJob(n *next) {
	if !converge.IsJob(&n.to.Spec) {
		p.keepCompleted(n)
		return
	}
	switch {
	case p.base.JobPolicy(&n.to.Service).Scheduled():
	case p.rerunJobs && n.old != nil:
		n.action = stackspec.Recreate
		n.cause = "--rerun-jobs"
	case n.old == nil && slices.Contains(p.skipped, n.wanted.Name):
		n.skipped = true
	case !p.skipJobs, n.action == stackspec.Keep && !p.failed(n.old):
	case n.old == nil:
		n.skipped = true
	default:
		n.skipped, n.action = true, stackspec.Update
	}
}

// skipRun passes over the run of a job that the draft has just been given.
func (p *StackPlan) skipRun(n *next) error {
	p.Out.SkippedJobs = append(p.Out.SkippedJobs, n.to.Spec.Name)
	return p.put(cron.PlanSkip(p.view(), p.view().Service(n.to.ID), p.now)...)
}

// keepCompleted leaves a service alone that is a job in effect: it is not restarted, and has exited
// with 0 under both specs. Unlike a job, it cannot get another spec without running.
func (p *StackPlan) keepCompleted(n *next) {
	if !p.skipJobs || n.action != stackspec.Recreate || !converge.RunsOnce(&n.to.Spec) || !converge.RunsOnce(&n.old.Spec) {
		return
	}
	progress, _ := query.Judge(p.base, n.old, p.now)
	if progress.Running > 0 || !p.completed(n.old.ID, &n.old.Spec, p.base.RunOf(n.old)) || !p.completed(n.old.ID, &n.to.Spec, n.to.Run) ||
		len(p.missing(n.old.Spec)) > 0 {
		return
	}
	n.skipped, n.action = true, stackspec.Keep
	p.Out.Warnings = append(p.Out.Warnings, fmt.Sprintf(
		"service %s has completed, and keeps its newer spec so that it does not run again; only a job can be restored without a run", n.old.Spec.Name))
}

// completed reports whether a task with this spec has exited with 0.
func (p *StackPlan) completed(serviceID string, spec *swarm.ServiceSpec, run *runspec.Spec) bool {
	for t := range p.base.TasksOfService(serviceID) {
		r := p.base.Revision(serviceID, t.Revision)
		if t.Status.State == taskstate.Complete && r.SameVersion(spec, run) {
			return true
		}
	}
	return false
}

// skips reports whether a service must not run because one that it depends on is restarted.
func (p *StackPlan) skips(n *next) bool { return n.skipped || p.skipJobs && converge.IsJob(&n.to.Spec) }
