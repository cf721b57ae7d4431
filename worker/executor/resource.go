package executor

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/worker/engine"
)

// resourcesLabel lists the named resources of a container's task. It outlives the assignment.
const resourcesLabel = "shoal.task.resources"

// resourceNames returns KIND=NAME, without commas, for each named resource.
func resourceNames(claimed []swarm.GenericResource) (names []string) {
	for _, r := range claimed {
		if n := r.NamedResourceSpec; n != nil {
			names = append(names, url.PathEscape(n.Kind+"="+n.Value))
		}
	}
	return names
}

// assignResources labels a container with the named resources of its task, and requests its share of the GPUs.
func (o order) assignResources(s *engine.Spec) {
	names := resourceNames(o.owner.GenericResources)
	if len(names) == 0 {
		delete(s.Config.Labels, resourcesLabel)
		return
	}
	s.Config.Labels[resourcesLabel] = strings.Join(names, ",")
	own := s.HostConfig.DeviceRequests
	concurrent, offset := own, 0
	if o.role != roleInit {
		run := hooksOf(o.owner)
		concurrent = run.DeviceRequests
		for _, c := range run.Sidecars {
			if c.Name == o.name {
				offset = len(concurrent)
			}
			concurrent = slices.Concat(concurrent, c.DeviceRequests)
		}
	}
	s.HostConfig.DeviceRequests = o.host.gpus.Assign(concurrent, o.owner.GenericResources)[offset : offset+len(own)]
}

// startExclusively starts a container unless one of another task still runs with one of its
// named resources. Managers reassign those of a task that was deleted or given up, and cannot
// know when its containers have stopped.
func (e *Executor) startExclusively(ctx context.Context, o order) error {
	if names := resourceNames(o.owner.GenericResources); len(names) > 0 {
		if err := e.exclusiveStart.Acquire(ctx, 1); err != nil {
			return err
		}
		defer e.exclusiveStart.Release(1)
		if err := e.checkUnused(ctx, o.taskID, names); err != nil {
			return errdefs.ErrUnavailable.WithMessage(err.Error())
		}
	}
	if err := e.cfg.Engine.Start(ctx, o.id); err != nil {
		return taskstate.ReasonStartFailed.Wrap(fmt.Errorf("starting container failed: %w", err))
	}
	return nil
}

func (e *Executor) checkUnused(ctx context.Context, taskID string, names []string) error {
	containers, err := e.cfg.Engine.List(ctx, ClusterLabel, e.cfg.ClusterID)
	if err != nil {
		return err
	}
	for _, c := range containers {
		for name := range strings.SplitSeq(c.Labels[resourcesLabel], ",") {
			if c.State == engine.Running && c.Labels[TaskLabel] != taskID && slices.Contains(names, name) {
				return fmt.Errorf("%s is in use until container %s has stopped", name, c.Name)
			}
		}
	}
	return nil
}
