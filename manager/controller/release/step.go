package release

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"shoal/api/appspec"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// maxErrorBytes limits the text of a stored error.
const maxErrorBytes = 2000

var (
	errCancelled = errors.New("cancelled")
	errTimedOut  = errors.New("timed out")
	// errOldStep ends a snapshot, stop or restore that 1.2.0 has planned as a step.
	errOldStep = errors.New("interrupted by an upgrade of shoal: run the command again")
	// errInterference means that another client removed the stack. Rolling back would undo that.
	errInterference = errors.New("the stack was removed by another client")
)

// currentStep returns the first step that has not ended, or nil.
func currentStep(op *appspec.Operation) *appspec.Step {
	for i := range op.Steps {
		if s := &op.Steps[i]; s.State != appspec.StepSucceeded && s.State != appspec.StepFailed {
			return s
		}
	}
	return nil
}

// advance plans at most one transition of the release's operation.
func (p *Planner) advance() {
	s := currentStep(&p.release.Operation)
	switch {
	case p.release.Operation.Done():
		p.forgetIfUnused()
	case s == nil:
		p.succeed()
	case s.State == appspec.StepPending:
		if err := p.start(s); err != nil {
			p.end(s, err)
		}
	case s.State == appspec.StepCollecting:
		if p.reached(s.FinishedAt.Add(collectTimeout)) {
			p.setState(s, appspec.StepStopping)
		}
	case s.Type == appspec.StepHook:
		p.followHook(s)
	case s.State == appspec.StepStopping:
		p.close(s)
	default:
		if done, err := p.check(s); err != nil && (s.Type == appspec.StepDeploy || s.Type == appspec.StepWait) && len(s.IDs) > 0 {
			p.recordResult(s, err)
			s.State = appspec.StepCollecting // before the rollback removes the tasks
		} else if done || err != nil {
			p.end(s, err)
		}
	}
}

func (p *Planner) start(s *appspec.Step) error {
	if p.release.Cancelled {
		return errCancelled
	}
	p.setState(s, appspec.StepRunning)
	s.StartedAt, s.FinishedAt, s.Error, s.Logs = p.now, time.Time{}, "", ""
	switch s.Type {
	case appspec.StepWait:
	case appspec.StepHook:
		return p.startHook(s)
	case appspec.StepDeploy:
		_, err := p.startDeploy(s, p.content(s.Revision))
		return err
	case appspec.StepRemove:
		p.startRemove()
	default:
		return errOldStep
	}
	return nil
}

// check reports whether a running step other than a hook has ended.
func (p *Planner) check(s *appspec.Step) (done bool, err error) {
	switch s.Type {
	case appspec.StepDeploy, appspec.StepWait:
		return p.checkDeployed(s)
	case appspec.StepRemove:
		return p.checkRemoved(s)
	default:
		return false, errOldStep
	}
}

func (p *Planner) setState(s *appspec.Step, to appspec.StepState) { s.State, p.dirty = to, true }

// interrupted returns an error if the operation was cancelled, or the step has used up its time.
func (p *Planner) interrupted(s *appspec.Step, waitsFor string) error {
	if p.release.Cancelled {
		return errCancelled
	}
	if timeout := p.release.Operation.Timeout; p.timedOut(s, timeout) {
		return fmt.Errorf("%w after %s: %s", errTimedOut, timeout, waitsFor)
	}
	return nil
}

// timedOut leaves out the time that canary and blue-green updates and snapshots take, for the steps that wait for them.
func (p *Planner) timedOut(s *appspec.Step, timeout time.Duration) bool {
	deadline := s.StartedAt.Add(timeout)
	if s.Type == appspec.StepDeploy || s.Type == appspec.StepWait {
		deadline = query.DeployDeadline(p.v, p.Name, s.StartedAt, deadline)
	} else {
		deadline = query.SnapshotDeadline(p.v, p.Name, s.StartedAt, deadline)
	}
	return !deadline.IsZero() && p.reached(deadline)
}

// recordResult stores how a step went. A hook still has to stop afterwards.
func (p *Planner) recordResult(s *appspec.Step, err error) {
	s.FinishedAt, p.dirty = p.now, true
	if err == nil {
		return
	}
	text := strings.Join(strings.Fields(p.masker().Replace(err.Error())), " ")
	s.Error = strings.ToValidUTF8(text[:min(len(text), maxErrorBytes)], "")
	if op := &p.release.Operation; op.Error == "" {
		op.TimedOut = errors.Is(err, errTimedOut)
	}
	if errors.Is(err, errInterference) {
		p.release.Atomic = false
	}
}

func (p *Planner) end(s *appspec.Step, err error) {
	p.recordResult(s, err)
	p.close(s)
}

// close ends a step whose result has been recorded.
func (p *Planner) close(s *appspec.Step) {
	s.IDs = nil
	if s.Error == "" {
		p.setState(s, appspec.StepSucceeded)
		return
	}
	if p.canPostpone(s) {
		p.postpone(s)
		return
	}
	p.setState(s, appspec.StepFailed)
	p.fail(*s)
}

// succeed ends an operation whose last step has succeeded. After a failure, that step
// belongs to the recovery.
func (p *Planner) succeed() {
	r, latest := p.release, p.latest()
	op := &r.Operation
	switch {
	case op.Type == appspec.OpTest:
	case op.Type == appspec.OpUninstall:
		p.markUninstalled()
	case latest.Status == appspec.Failed: // its stack has been removed
		op.RolledBack = true
	default:
		op.RolledBack, r.OwnsStack = op.Error != "", true
		complete := "Upgrade complete"
		if op.Type == appspec.OpInstall {
			complete = "Install complete"
		}
		p.supersede(appspec.Deployed, cmp.Or(latest.Description, complete))
		p.add(deploy.PlanPrune(p.v, p.Name, new(withHookServices(p.content(latest.Number))))...)
	}
	p.finish()
}

func (p *Planner) markUninstalled() {
	r := p.release
	r.Volumes = p.listVolumes(func(volume *state.PersistentVolume) string { return volume.Name })
	p.supersede(appspec.Uninstalled, "Uninstallation complete")
	if !r.KeepHistory {
		r.NextRevision = 1
	}
}

func (p *Planner) finish() {
	p.release.Operation.FinishedAt, p.dirty = p.now, true
	if op := &p.release.Operation; op.Error != "" && op.Type == appspec.OpUpgrade {
		op.Error += query.DataOfStack(p.v, p.Name, op.StartedAt).Note()
	}
	p.pruneHistory()
}
