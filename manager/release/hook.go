package release

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/internal/taskstate"
	"shoal/manager/controller"
	"shoal/manager/query"
	"shoal/manager/stack/deploy"
	"shoal/raftstore/state"
)

const (
	// readTimeout limits the reading of a hook's logs. The operation continues without
	// them after collectTimeout, which allows for a change of leader.
	readTimeout    = 5 * time.Second
	collectTimeout = 30 * time.Second
	// stopTimeout is how long an operation waits for a removed hook's containers, in
	// addition to its own timeout.
	stopTimeout = time.Minute
)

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
		if s.State = appspec.StepStopping; job != nil && (err != nil || s.Event == appspec.OnTest) {
			s.State = appspec.StepCollecting
		}
	case s.State == appspec.StepCollecting:
		if p.reached(s.FinishedAt.Add(collectTimeout)) {
			p.setState(s, appspec.StepStopping)
		}
	case job != nil:
		p.add(state.Delete(state.KindService, job.ID))
	case !query.MayRun(p.v, s.IDs[0]) || p.reached(s.FinishedAt.Add(p.release.Operation.Timeout+stopTimeout)):
		p.close(s)
	}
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

// CollectLogs stores the output of hooks that have ended, until ctx ends.
func (c *Controller) CollectLogs(ctx context.Context) error {
	return controller.Loop(ctx, c.config.Store, controller.Every(spacing), func(ctx context.Context) (time.Time, error) {
		var group errgroup.Group
		v := c.config.Store.View()
		for r := range v.Releases() {
			if s := currentStep(&r.Operation); s != nil && s.State == appspec.StepCollecting {
				group.Go(func() error { return c.storeLogs(ctx, r.Name, s.IDs[0], c.readLogs(ctx, v, s.IDs[0])) })
			}
		}
		return time.Time{}, group.Wait()
	})
}

// readLogs returns the output of the job's last failed task, or else of its last task.
func (c *Controller) readLogs(ctx context.Context, v *state.View, serviceID string) string {
	var last *state.Task
	failed := func(t *state.Task) bool { return t.Status.State == taskstate.Failed }
	for t := range v.TasksOfService(serviceID) {
		if t.Status.ContainerID == "" || t.Status.State < taskstate.Running {
			continue
		}
		if last == nil || failed(t) && !failed(last) || failed(t) == failed(last) && t.CreatedAt.After(last.CreatedAt) {
			last = t
		}
	}
	if last == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	lines, err := c.config.Tail(ctx, last, appspec.MaxLogLines)
	if err != nil {
		lines = append(lines, fmt.Sprintf("(cannot read the logs: %v)", err))
	}
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(strings.TrimRight(line, "\r\n") + "\n")
	}
	return text.String()
}

func (c *Controller) storeLogs(ctx context.Context, name, serviceID, logs string) error {
	return c.config.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		p := NewPlanner(v, Request{Name: name}, time.Now())
		if p.release == nil {
			return nil, nil
		}
		if s := currentStep(&p.release.Operation); s != nil && s.State == appspec.StepCollecting && s.IDs[0] == serviceID {
			masked := p.masker().Replace(logs) // before cutting, which could split a value
			s.Logs = strings.ToValidUTF8(masked[max(0, len(masked)-appspec.MaxLogBytes):], "\uFFFD")
			p.setState(s, appspec.StepStopping)
		}
		return p.Changes(), nil
	})
}
