package image

import (
	"context"
	"maps"
	"slices"
	"sync"

	"shoal/api/runspec"
	"shoal/core/noderpc"
	"shoal/core/taskstate"
	"shoal/internal/docker/pin"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Outdated returns the services of a stack with a task that runs an earlier image of a name than a new task on its node
// would. No digest tells the versions of a loaded image apart. A node that does not respond counts as current.
func (l *Loaded) Outdated(ctx context.Context, stack, name string) (services []string) {
	s := l.newSearch(name, nil)
	if s.name == "" || stack == "" {
		return nil
	}
	s.lookUp = func(ref string) error { return l.lookUpWithAny(ctx, ref, authsFor(s.view, s.name)) }
	newest := sync.OnceValue(func() string {
		found, _ := s.run(ctx)
		return query.Deref(found).ID
	})
	nodes := oldestTasksWithTag(s.view, stack, s.name)
	replies := noderpc.Each(ctx, noderpc.Fanout[[]*state.Task]{Nodes: nodes, Timeout: askTime}, s.inspectTasks)
	for i, reply := range replies {
		tagged := reply.Value.tagged
		for j, runningID := range reply.Value.runningIDs {
			t := nodes[i][j]
			policy := query.Deref(s.view.Revision(t.ServiceID, t.Revision).Run).Pull
			followsOriginal := pin.IsCopy(tagged.RepoTags) && policy != runspec.PullMissing && policy != runspec.PullNever
			isOldCopy := followsOriginal && newest() != "" && !slices.Contains(tagged.RepoTags, pin.CopyTag(newest()))
			if isOldCopy || runningID != tagged.ID {
				services = append(services, s.view.Service(t.ServiceID).Spec.Name)
			}
		}
	}
	return query.Union(services, nil)
}

// oldestTasksWithTag returns for each node the oldest task of each service that runs a NAME:TAG without a digest.
func oldestTasksWithTag(v *state.View, stack, name string) [][]*state.Task {
	byNode := map[string][]*state.Task{}
	for s := range v.ServicesOfStack(stack) {
		oldest := map[string]*state.Task{}
		for t := range v.TasksOfService(s.ID) {
			isOlder := oldest[t.NodeID] == nil || t.CreatedAt.Before(oldest[t.NodeID].CreatedAt)
			if isOlder && keepsRunningTag(v, s, t, name) {
				oldest[t.NodeID] = t
			}
		}
		for nodeID, t := range oldest {
			byNode[nodeID] = append(byNode[nodeID], t)
		}
	}
	return slices.Collect(maps.Values(byNode))
}

// keepsRunningTag is false for a task that a restart is about to replace, so that a repeated deploy does not start that again.
func keepsRunningTag(v *state.View, s *state.Service, t *state.Task, name string) bool {
	r := v.Revision(s.ID, t.Revision)
	isRunning := t.Status.State == taskstate.Running && t.Desired == taskstate.Running && !v.NodeGone(t.NodeID)
	if r == nil || !isRunning || r.Spec.TaskTemplate.ForceUpdate != s.Spec.TaskTemplate.ForceUpdate {
		return false
	}
	isBuilt := query.Deref(r.Run).ImageID != ""
	return !isBuilt && pin.HubTag(query.Deref(r.Spec.TaskTemplate.ContainerSpec).Image) == name
}

// nodeImages are the image that has the name on a node now, and those of the first tasks that it was asked for.
type nodeImages struct {
	tagged     inspection
	runningIDs []string
}

// inspectTasks takes the tasks of one node.
func (s *search) inspectTasks(ctx context.Context, tasks []*state.Task) (images nodeImages, err error) {
	if images.tagged, err = s.inspect(ctx, tasks[0].NodeID); err != nil {
		return images, err
	}
	for _, t := range tasks {
		var container struct{ Image string }
		if err := s.read(ctx, t.NodeID, "/containers/"+t.Status.ContainerID+"/json", &container); err != nil {
			return images, err
		}
		images.runningIDs = append(images.runningIDs, container.Image)
	}
	return images, nil
}
