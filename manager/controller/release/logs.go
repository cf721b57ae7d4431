package release

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/api/appspec"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/remote/failurelog"
	"shoal/raftstore/state"
)

// collectTimeout is when an operation continues without logs. It allows for a change of leader.
const collectTimeout = 30 * time.Second

// CollectLogs stores the output of tests, failed, kept or printed hooks and failed services, until ctx ends.
func (c *Controller) CollectLogs(ctx context.Context) error {
	return controller.Loop(ctx, c.config.Store, controller.Every(spacing), func(ctx context.Context) (time.Time, error) {
		var group errgroup.Group
		v := c.config.Store.View()
		for r := range v.Releases() {
			if s := currentStep(&r.Operation); s != nil && s.State == appspec.StepCollecting {
				group.Go(func() error {
					task := query.LastTask(v, s.IDs[0], tasksSince(&r.Operation, s))
					// Masked with the view that has the task: its service and secrets may be gone by now.
					mask := NewPlanner(v, Request{Name: r.Name}, time.Now()).masker()
					return c.storeLogs(ctx, r.Name, s.IDs[0], failurelog.ReadMasked(ctx, c.config.Tail, task, mask))
				})
			}
		}
		return time.Time{}, group.Wait()
	})
}

func (c *Controller) storeLogs(ctx context.Context, name, serviceID, logs string) error {
	return c.config.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		p := NewPlanner(v, Request{Name: name}, time.Now())
		if p.release == nil {
			return nil, nil
		}
		if s := currentStep(&p.release.Operation); s != nil && s.State == appspec.StepCollecting && s.IDs[0] == serviceID {
			s.Logs = logs
			if s.Type == appspec.StepHook { // a release keeps many of these
				s.Logs = failurelog.Trim(logs, appspec.MaxLogBytes)
			}
			p.setState(s, appspec.StepStopping)
		}
		return p.Changes(), nil
	})
}
