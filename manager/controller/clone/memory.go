package clone

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/docker/go-units"

	"shoal/api/stackspec"
	"shoal/api/usage"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const usageTimeout = 3 * time.Second

// UsageFunc returns the latest measurements of a node.
type UsageFunc func(ctx context.Context, nodeID string) (usage.Report, error)

// CheckMemory refuses a clone whose tasks would not fit if they used what those of the source do. A node that does not respond counts for nothing.
func CheckMemory(ctx context.Context, v *state.View, read UsageFunc, source, name string) error {
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	reports := map[string]usage.Report{}
	var mu sync.Mutex
	var requests sync.WaitGroup
	for n := range v.Nodes() {
		if binding.Away(n) {
			continue
		}
		requests.Go(func() {
			report, err := read(ctx, n.ID)
			mu.Lock()
			defer mu.Unlock()
			if err == nil && report.Host.MemoryTotal > 0 {
				reports[n.ID] = report
			}
		})
	}
	requests.Wait()
	return checkMemory(v, reports, source, name)
}

func checkMemory(v *state.View, reports map[string]usage.Report, source, name string) error {
	used := map[string]int64{} // by task
	available := map[string]int64{}
	var total int64
	for nodeID, report := range reports {
		available[nodeID] = report.Host.MemoryAvailable
		for _, sample := range report.Tasks {
			used[sample.ID] = sample.Memory
			s := query.Deref(v.Service(query.Deref(v.Task(sample.ID)).ServiceID))
			if s.Spec.Labels[stackspec.Label] == name { // a refresh stops it
				available[nodeID] += sample.Memory
			}
		}
		total += available[nodeID]
	}
	needed := map[string]int64{} // by the node that has the data
	var neededInAll int64
	for _, s := range Services(v, source) {
		for _, t := range copiedTasks(v, s) {
			neededInAll += used[t.ID]
			if len(t.Volumes) > 0 {
				needed[t.NodeID] += used[t.ID]
			}
		}
	}
	for nodeID, bytes := range needed {
		if bytes > available[nodeID] {
			return lacksMemory("node "+v.Hostname(nodeID), bytes, available[nodeID])
		}
	}
	if neededInAll > total {
		return lacksMemory("the cluster", neededInAll, total)
	}
	return nil
}

// copiedTasks returns one running task of a service for each set of volumes.
func copiedTasks(v *state.View, s *state.Service) (tasks []*state.Task) {
	for t := range v.TasksOfService(s.ID) {
		hasSameData := func(other *state.Task) bool { return slices.Equal(other.Volumes, t.Volumes) }
		if t.Status.State == taskstate.Running && !slices.ContainsFunc(tasks, hasSameData) {
			tasks = append(tasks, t)
		}
	}
	return tasks
}

func lacksMemory(where string, needed, available int64) error {
	return apierr.Conflict("%s has too little memory for the clone: %s needed, %s available; stop other stacks or add memory",
		where, units.BytesSize(float64(needed)), units.BytesSize(float64(available)))
}
