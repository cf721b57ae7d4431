package rehearsal

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/core/taskstate"
	"shoal/internal/backoff"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// watchTime covers a restart of a task that keeps failing.
const watchTime = 10 * time.Second

// watchTasks finds a service that fails on the migrated data although no deploy has changed it, and so has no verdict.
func (r *run) watchTasks(ctx context.Context) (*fault, error) {
	began := time.Now()
	if err := backoff.Pause(ctx, watchTime); err != nil {
		return nil, err
	}
	v := r.Store.View()
	for s := range v.ServicesOfStack(r.clone) {
		if !query.IsLongRunning(s) {
			continue
		}
		tasks := slices.Collect(v.TasksOfService(s.ID))
		isRunning := slices.ContainsFunc(tasks, func(t *state.Task) bool { return t.Status.State == taskstate.Running })
		for _, t := range tasks {
			if t.Status.State == taskstate.Failed && (!isRunning && s.Replicas() > 0 || t.Status.At.After(began)) {
				return &fault{message: "service " + s.Spec.Name + ": " + t.Status.Err, service: s}, nil
			}
		}
	}
	return nil, nil
}

// jobTimer measures the tasks of jobs from their start, because they are created before their dependencies are ready.
type jobTimer struct {
	since     time.Time
	startedAt map[string]time.Time // by task
	seen      map[string]bool      // the tasks that have completed
	sentences []string
}

func (j *jobTimer) observe(v *state.View, stack string) {
	for s := range v.ServicesOfStack(stack) {
		for t := range v.TasksOfService(s.ID) {
			if !query.IsJob(s.Spec.Mode) || t.CreatedAt.Before(j.since) || t.Status.State < taskstate.Starting || j.seen[t.ID] {
				continue
			}
			j.startedAt[t.ID] = cmp.Or(j.startedAt[t.ID], time.Now())
			if t.Status.State == taskstate.Complete {
				j.seen[t.ID] = true
				name := strings.TrimPrefix(s.Spec.Name, stack+"_")
				j.sentences = append(j.sentences, "Job "+name+" completed in "+seconds(time.Since(j.startedAt[t.ID])))
			}
		}
	}
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.0f s", max(d, time.Second).Seconds()) }
