package release

import (
	"errors"
	"slices"
	"time"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/manager/controller"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// stopTimeout is how long an operation waits for a removed hook's containers, in addition
// to its own timeout.
const stopTimeout = time.Minute

func (p *Planner) startHook(s *appspec.Step) error {
	c := p.content(s.Revision)
	job := hookNamed(c, s.Hook).Service
	switch s.Event {
	case appspec.PreDelete, appspec.PostDelete: // they must not start what is being removed
		job.DependsOn = slices.DeleteFunc(slices.Clone(job.DependsOn), func(d api.Dependency) bool { return p.v.ServiceByName(d.Service) == nil })
	default:
	}
	changes, serviceID, err := deploy.PlanJob(p.v, p.Name, &c.Spec, job, p.now)
	p.add(changes...)
	s.IDs = []string{serviceID}
	return err
}

// followHook waits for the job, then for its logs, and then for its removal, so that a
// migration that timed out has stopped before the rollback begins.
func (p *Planner) followHook(s *appspec.Step) {
	job := p.v.Service(s.IDs[0])
	switch {
	case s.State == appspec.StepRunning:
		done, err := p.checkJob(s, job)
		if !done && err == nil {
			return
		}
		p.recordResult(s, err)
		if err != nil {
			p.ruleOutRetry(s)
		}
		s.State = appspec.StepStopping
		if job != nil && (p.showsLogs(s) || p.keepsRun(s)) {
			s.State = appspec.StepCollecting
		}
	case job != nil:
		p.add(state.Delete(state.KindService, job.ID))
	case !query.MayRun(p.v, s.IDs[0]) || p.reached(s.FinishedAt.Add(p.release.Operation.Timeout+stopTimeout)):
		p.recordRun(s)
		p.close(s)
	}
}

// showsLogs reports whether a hook's logs stay in its step, from which clients print them.
func (p *Planner) showsLogs(s *appspec.Step) bool {
	return s.Error != "" || s.Event == appspec.OnTest || hookNamed(p.content(s.Revision), s.Hook).PrintsLogs()
}

func (p *Planner) keepsRun(s *appspec.Step) bool {
	return hookNamed(p.content(s.Revision), s.Hook).KeepsRun(s.Error != "")
}

// recordRun replaces the hook's previous run. The record stands in for the Job that Helm leaves
// behind: a service would hold on to its claims and secrets, and count as part of the stack.
func (p *Planner) recordRun(s *appspec.Step) {
	runs := slices.DeleteFunc(slices.Clone(p.release.HookRuns), func(old appspec.Step) bool { return old.Hook == s.Hook })
	if p.keepsRun(s) {
		run := *s
		run.IDs, run.State = nil, appspec.StepFailed
		if s.Error == "" {
			run.State = appspec.StepSucceeded
		}
		runs = append(runs, run)
	}
	if !p.showsLogs(s) {
		s.Logs = "" // clients poll the operation
	}
	p.release.HookRuns = runs[max(0, len(runs)-appspec.MaxHookRuns):]
}

func (p *Planner) checkJob(s *appspec.Step, job *state.Service) (done bool, err error) {
	if job == nil {
		return false, errors.New("its service was removed by another client")
	}
	progress, due := query.Judge(p.v, job, p.now)
	p.due = controller.Earlier(p.due, due)
	switch {
	case progress.Converged:
		return true, nil
	case progress.Failed:
		return false, errors.New(progress.Message)
	}
	return false, p.interrupted(s, progress.Message)
}
