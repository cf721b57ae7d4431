package release

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/id"
	"shoal/manager/controller"
	"shoal/manager/orchestrator/update"
	"shoal/manager/query"
	"shoal/manager/stack/deploy"
	"shoal/raftstore/state"
)

// stackRollsBack reports whether the stack undoes a failure itself. An adopted stack has
// no revision of the release to return to.
func (p *Planner) stackRollsBack() bool { return p.release.Atomic && !p.release.OwnsStack }

func (p *Planner) startDeploy(s *appspec.Step) error {
	d := stackspec.Deploy{Spec: p.content(s.Revision).Spec, Prune: true, Atomic: p.stackRollsBack(), Timeout: p.release.Operation.Timeout}
	d.Rollback, d.SkipJobs = p.latest().RollbackTo != 0, !p.release.RerunJobs && p.jobsAreDone(p.latest().RollbackTo)
	d.RerunJobs = p.release.RerunJobs
	d.Commit = p.latest().Commit
	op := &p.release.Operation
	recovering := d.Rollback && s.Revision != op.Revision
	planDeploy := deploy.PlanDeploy
	if recovering {
		planDeploy = deploy.PlanRecovery
	}
	plan, err := planDeploy(p.v, p.Name, &d, nil, p.now, id.New)
	if err != nil {
		return err
	}
	if recovering {
		op.Error = update.WithWarnings(op.Error, plan.RollbackWarnings())
	}
	message := fmt.Sprintf("revision %d of the release", s.Revision)
	if d.Rollback {
		message += fmt.Sprintf(", which restores its revision %d", p.latest().RollbackTo)
	}
	plan.Attribute(p.latest().Author, message)
	p.add(plan.Changes...)
	p.release.Applied, p.release.DataRestored = s.Revision, false
	return nil
}

// jobsAreDone reports whether the jobs of a revision have completed, and the stack has not been removed since.
func (p *Planner) jobsAreDone(number uint64) bool {
	r := p.revision(number)
	return r != nil && r.Succeeded() && p.release.Applied != 0
}

func (p *Planner) checkDeployed(s *appspec.Step) (done bool, err error) {
	services := p.content(s.Revision).Spec.Services
	if len(services) == 0 || s.NoWait && !p.hasRollout(s) {
		return true, nil
	}
	stack := p.v.Stack(p.Name)
	if stack == nil {
		return false, errInterference
	}
	if p.stackRollsBack() && stack.Phase != stackspec.Deployed {
		return p.checkAdopted(s, stack)
	}
	// The services are judged even if the stack is deployed, which an unchanged one remains.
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

// startStop removes all services, so that no version runs on the data of another.
func (p *Planner) startStop(s *appspec.Step) {
	for service := range p.v.ServicesOfStack(p.Name) {
		if p.v.CSIOf(service.ID, service.Revision) != nil {
			continue // restoring the data needs its driver
		}
		s.IDs = append(s.IDs, service.ID)
		p.add(state.Delete(state.KindService, service.ID))
	}
	// The claims must not follow their services into the trash. The deploy resets this.
	for claim := range p.v.VolumeClaims() {
		if claim.Spec.Labels[stackspec.Label] == p.Name && claim.Spec.OnDelete == volumespec.Delete {
			next := *claim
			next.Spec.OnDelete = volumespec.Keep
			p.add(state.Put(&next))
		}
	}
}

func (p *Planner) checkStopped(s *appspec.Step) (done bool, err error) {
	if !slices.ContainsFunc(s.IDs, func(id string) bool { return query.MayRun(p.v, id) }) {
		return true, nil
	}
	return false, p.interrupted(s, "tasks are still running")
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
