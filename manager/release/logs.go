package release

import (
	"context"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/api/appspec"
	"shoal/manager/controller"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// collectTimeout is when an operation continues without logs. It allows for a change of leader.
const collectTimeout = 30 * time.Second

// CollectLogs stores the output of tests, failed or kept hooks and failed services, until ctx ends.
func (c *Controller) CollectLogs(ctx context.Context) error {
	return controller.Loop(ctx, c.config.Store, controller.Every(spacing), func(ctx context.Context) (time.Time, error) {
		var group errgroup.Group
		v := c.config.Store.View()
		for r := range v.Releases() {
			if s := currentStep(&r.Operation); s != nil && s.State == appspec.StepCollecting {
				group.Go(func() error {
					logs := c.config.Tail.Text(ctx, query.LastTask(v, s.IDs[0], tasksSince(&r.Operation, s)), appspec.MaxLogLines)
					// Masked with the view that has the task: its service and secrets may be gone by now.
					return c.storeLogs(ctx, r.Name, s.IDs[0], NewPlanner(v, Request{Name: r.Name}, time.Now()).masker().Replace(logs))
				})
			}
		}
		return time.Time{}, group.Wait()
	})
}

// storeLogs stores the end of logs. They are masked before, because cutting could split a value.
func (c *Controller) storeLogs(ctx context.Context, name, serviceID, logs string) error {
	return c.config.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		p := NewPlanner(v, Request{Name: name}, time.Now())
		if p.release == nil {
			return nil, nil
		}
		if s := currentStep(&p.release.Operation); s != nil && s.State == appspec.StepCollecting && s.IDs[0] == serviceID {
			s.Logs = strings.ToValidUTF8(logs[max(0, len(logs)-appspec.MaxLogBytes):], "\uFFFD")
			p.setState(s, appspec.StepStopping)
		}
		return p.Changes(), nil
	})
}
