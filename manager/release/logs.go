package release

import (
	"context"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/api/appspec"
	"shoal/internal/taskstate"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// readTimeout limits the reading of a task's logs. The operation continues without them
// after collectTimeout, which allows for a change of leader.
const (
	readTimeout    = 5 * time.Second
	collectTimeout = 30 * time.Second
)

// CollectLogs stores the output of tests, failed hooks and failed services, until ctx ends.
func (c *Controller) CollectLogs(ctx context.Context) error {
	return controller.Loop(ctx, c.config.Store, controller.Every(spacing), func(ctx context.Context) (time.Time, error) {
		var group errgroup.Group
		v := c.config.Store.View()
		for r := range v.Releases() {
			if s := currentStep(&r.Operation); s != nil && s.State == appspec.StepCollecting {
				group.Go(func() error {
					return c.storeLogs(ctx, r.Name, s.IDs[0], c.readLogs(ctx, lastTask(v, s.IDs[0], s.StartedAt)))
				})
			}
		}
		return time.Time{}, group.Wait()
	})
}

// lastTask returns a service's last failed task, or else the last one that has started.
// Tasks that were created before since do not count.
func lastTask(v *state.View, serviceID string, since time.Time) (last *state.Task) {
	failed := func(t *state.Task) bool { return t.Status.State == taskstate.Failed }
	for t := range v.TasksOfService(serviceID) {
		if t.Status.ContainerID == "" || t.Status.State < taskstate.Starting || t.CreatedAt.Before(since) {
			continue
		}
		if last == nil || failed(t) && !failed(last) || failed(t) == failed(last) && t.CreatedAt.After(last.CreatedAt) {
			last = t
		}
	}
	return last
}

func (c *Controller) readLogs(ctx context.Context, last *state.Task) string {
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
