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

// CollectLogs stores the output of tests, failed hooks and failed services, until ctx ends.
func (c *Controller) CollectLogs(ctx context.Context) error {
	return controller.Loop(ctx, c.config.Store, controller.Every(spacing), func(ctx context.Context) (time.Time, error) {
		var group errgroup.Group
		v := c.config.Store.View()
		for r := range v.Releases() {
			if s := currentStep(&r.Operation); s != nil && s.State == appspec.StepCollecting {
				group.Go(func() error {
					return c.storeLogs(ctx, r.Name, s.IDs[0], c.config.Tail.Text(ctx, query.LastTask(v, s.IDs[0], s.StartedAt), appspec.MaxLogLines))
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
			masked := p.masker().Replace(logs) // before cutting, which could split a value
			s.Logs = strings.ToValidUTF8(masked[max(0, len(masked)-appspec.MaxLogBytes):], "\uFFFD")
			p.setState(s, appspec.StepStopping)
		}
		return p.Changes(), nil
	})
}
