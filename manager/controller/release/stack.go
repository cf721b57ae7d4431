package release

import (
	"cmp"
	"errors"
	"fmt"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/internal/id"
	"shoal/manager/controller"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// stackRollsBack reports whether the stack undoes a failure itself. An adopted stack has
// no revision of the release to return to.
func (p *Planner) stackRollsBack() bool { return p.release.Atomic && !p.release.OwnsStack }

// startDeploy gives the stack the content of the step's revision.
func (p *Planner) startDeploy(s *appspec.Step, c *appspec.Content) (plan *deploy.StackPlan, err error) {
	op, latest := &p.release.Operation, p.latest()
	d := stackspec.Deploy{
		Spec: c.Spec, Prune: true, Atomic: p.stackRollsBack(), Timeout: op.Timeout, Commit: latest.Commit,
		Rollback: latest.RollbackTo != 0, RerunJobs: p.release.RerunJobs, SkipJobs: !p.release.RerunJobs && p.jobsAreDone(latest.RollbackTo),
	}
	r := deploy.Release{Number: s.Revision, Chart: c.Chart, RollbackTo: latest.RollbackTo, Automatic: d.Rollback && s.Revision != op.Revision, Hosts: p.Hosts}
	if p.release.WithData {
		if r.Restore, err = p.restoreOf(latest.RollbackTo); err != nil {
			return nil, err
		}
	}
	if plan, err = deploy.PlanRelease(p.v, p.Name, &d, r, p.now, id.New); err != nil {
		return nil, err
	}
	if r.Automatic {
		op.Error = update.WithWarnings(op.Error, plan.RollbackWarnings())
	}
	plan.Attribute(latest.Author, "")
	p.add(plan.Changes...)
	p.release.Applied = s.Revision
	return plan, nil
}

// jobsAreDone reports whether the jobs of a revision have completed, and the stack has not been removed since.
func (p *Planner) jobsAreDone(number uint64) bool {
	r := p.revision(number)
	return r != nil && r.Succeeded() && p.release.Applied != 0
}

func (p *Planner) checkDeployed(s *appspec.Step) (done bool, err error) {
	stack := p.v.Stack(p.Name)
	services := p.content(s.Revision).Spec.Services
	switch {
	case stack != nil && stack.Restore != nil: // the operations of volumes limit their own time
		return false, nil
	case stack != nil && query.Deref(stack.Rollback).RestoreFailed:
		return false, errors.New(stack.Message)
	case len(services) == 0, s.NoWait && !p.hasRollout(s):
		return true, nil
	case stack == nil:
		return false, errInterference
	case p.stackRollsBack() && stack.Phase != stackspec.Deployed:
		return p.checkAdopted(s, stack)
	}
	current := make([]*state.Service, len(services))
	for i, want := range services {
		if current[i] = p.v.ServiceByName(want.Name); current[i] == nil {
			return false, fmt.Errorf("service %s: %w", want.Name, errInterference)
		}
	}
	all := query.JudgeAll(p.v, current, tasksSince(&p.release.Operation, s), p.now)
	p.due = controller.Earlier(p.due, all.Due)
	if all.Failed && (s.Type != appspec.StepWait || p.reached(s.StartedAt.Add(recoveryPeriod))) {
		s.IDs = []string{all.Pending.ID}
		return false, errors.New(all.Message)
	}
	if stack.Phase == stackspec.Failed && query.Deref(stack.Rollback).RouteFault != "" {
		return false, errors.New(stack.Message)
	}
	if all.Pending == nil && stack.Phase != stackspec.Deploying {
		return true, nil
	}
	if err = p.interrupted(s, cmp.Or(all.Message, "the stack has not converged")); errors.Is(err, errTimedOut) && all.Pending != nil {
		s.IDs = []string{all.Pending.ID}
	}
	return false, err
}

// checkAdopted waits while the stack controller deploys or rolls back.
func (p *Planner) checkAdopted(s *appspec.Step, stack *state.Stack) (done bool, err error) {
	switch {
	case stack.Phase == stackspec.RolledBack:
		p.release.Applied, p.release.Operation.RolledBack = 0, true
		return false, errors.New(stack.Message)
	case stack.Phase == stackspec.Failed:
		return false, errors.New(stack.Message)
	case p.release.Cancelled || p.timedOut(s, 2*p.release.Operation.Timeout):
		return false, p.interrupted(s, "the stack is "+string(stack.Phase))
	}
	return false, nil
}

func (p *Planner) startRemove() {
	changes, _ := deploy.PlanStackRemoval(p.v, p.Name, p.now) // fails only if there is no stack
	p.add(changes...)
	p.release.Applied, p.release.OwnsStack = 0, false
	if p.release.Operation.Type == appspec.OpUninstall {
		p.latest().Status = appspec.Uninstalling
	}
}

func (p *Planner) checkRemoved(s *appspec.Step) (done bool, err error) {
	stack := p.v.Stack(p.Name)
	if stack == nil || deploy.OnlyNetworkLeft(p.v, p.Name) {
		return true, nil
	}
	return false, p.interrupted(s, cmp.Or(stack.Waits, "tasks are still running"))
}
