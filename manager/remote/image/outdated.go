package image

import (
	"context"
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
	tasks := tasksWithTag(s.view, stack, s.name)
	replies := noderpc.Each(ctx, noderpc.Fanout[*state.Task]{Nodes: tasks, Timeout: lookupTime}, s.inspectTask)
	for i, r := range replies {
		if r.Err != nil {
			continue
		}
		t := tasks[i]
		policy := query.Deref(s.view.Revision(t.ServiceID, t.Revision).Run).Pull
		followsOriginal := pin.IsCopy(r.Value.tagged.RepoTags) && policy != runspec.PullMissing && policy != runspec.PullNever
		isOldCopy := followsOriginal && newest() != "" && !slices.Contains(r.Value.tagged.RepoTags, pin.CopyTag(newest()))
		if isOldCopy || r.Value.runningID != r.Value.tagged.ID {
			services = append(services, s.view.Service(t.ServiceID).Spec.Name)
		}
	}
	return query.Union(services, nil)
}

// tasksWithTag returns the running tasks of a stack whose image is a NAME:TAG without a digest.
func tasksWithTag(v *state.View, stack, name string) (tasks []*state.Task) {
	for s := range v.ServicesOfStack(stack) {
		for t := range v.TasksOfService(s.ID) {
			r := v.Revision(s.ID, t.Revision)
			if r == nil || t.Status.State != taskstate.Running || t.Desired != taskstate.Running || v.NodeGone(t.NodeID) {
				continue
			}
			isBuilt := query.Deref(r.Run).ImageID != ""
			if !isBuilt && pin.HubTag(query.Deref(r.Spec.TaskTemplate.ContainerSpec).Image) == name {
				tasks = append(tasks, t)
			}
		}
	}
	return tasks
}

// taskImages are the image of a task's container, and the one that has its name on that node now.
type taskImages struct {
	runningID string
	tagged    inspection
}

func (s *search) inspectTask(ctx context.Context, t *state.Task) (images taskImages, err error) {
	var container struct{ Image string }
	if err := s.read(ctx, t.NodeID, "/containers/"+t.Status.ContainerID+"/json", &container); err != nil {
		return images, err
	}
	images.runningID = container.Image
	images.tagged, err = s.inspect(ctx, t.NodeID)
	return images, err
}
