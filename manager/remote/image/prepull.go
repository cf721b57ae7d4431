package image

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

const (
	prepullPace    = 200 * time.Millisecond
	prepullsAtOnce = 8 // for each service
	prepullTimeout = 15 * time.Minute
)

// Prepuller has the nodes of a service pull its new image while an update replaces the first tasks.
// It stores nothing and retries nothing: a task pulls what is missing, and reports errors.
type Prepuller struct {
	Store controller.Store
	Pull  func(ctx context.Context, nodeID string, image assignment.Prepull) error
	Log   *slog.Logger
}

// updateKey identifies the update of a service to a revision.
type updateKey struct {
	serviceID string
	revision  uint64
}

// Run is a controller.
func (p Prepuller) Run(ctx context.Context) error {
	var pulling sync.WaitGroup
	defer pulling.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	started := map[updateKey]context.CancelFunc{}
	var seen uint64
	return controller.Loop(ctx, p.Store, controller.Every(prepullPace), func(context.Context) (time.Time, error) {
		v := p.Store.View()
		for u, stop := range started {
			if s := v.Service(u.serviceID); !isUpdating(s) || s.Revision != u.revision {
				stop()
				delete(started, u)
			}
		}
		for _, s := range changedServices(v, seen) {
			if u := (updateKey{s.ID, s.Revision}); isUpdating(s) && started[u] == nil {
				ctx, stop := context.WithCancel(ctx)
				started[u] = stop
				image, nodes := planPrepull(v, s)
				pulling.Go(func() { p.pullOn(ctx, nodes, image) })
			}
		}
		seen = v.Index()
		return time.Time{}, nil
	})
}

func (p Prepuller) pullOn(ctx context.Context, nodes []string, image assignment.Prepull) {
	fanout := noderpc.Fanout[string]{Nodes: nodes, AtOnce: prepullsAtOnce, Timeout: prepullTimeout}
	err := fanout.Run(ctx, func(ctx context.Context, nodeID string) error { return p.Pull(ctx, nodeID, image) })
	if err != nil && ctx.Err() == nil {
		p.Log.Debug("a node did not pull an image in advance", "service", image.Service, "error", err)
	}
}

// changedServices returns the services that were written after an index, or else all.
func changedServices(v *state.View, index uint64) (services []*state.Service) {
	events, ok := v.Since(index)
	if !ok || index == 0 {
		return slices.Collect(v.Services())
	}
	for _, e := range events {
		if s, ok := e.New.(*state.Service); ok && v.Service(s.ID) == s {
			services = append(services, s)
		}
	}
	return services
}

func isUpdating(s *state.Service) bool { return s != nil && update.Active(s) }

// planPrepull returns the new image of a service, and the nodes that will need it by their first slot.
func planPrepull(v *state.View, s *state.Service) (image assignment.Prepull, nodes []string) {
	listed := map[string]bool{}
	for t := range v.TasksOfService(s.ID) {
		if next, ok := nextImage(v, t); ok && !listed[t.NodeID] {
			image, nodes, listed[t.NodeID] = next, append(nodes, t.NodeID), true
		}
	}
	return image, nodes
}

// nextImage returns the image of the task that an update will put in place of t, if that is another
// one and its node may have it. New constraints could be meant to keep it from the node.
func nextImage(v *state.View, t *state.Task) (image assignment.Prepull, ok bool) {
	s, n := v.Service(t.ServiceID), v.Node(t.NodeID)
	if !isUpdating(s) || t.Desired >= taskstate.Shutdown || v.Partitioned(s, t.Slot) {
		return image, false
	}
	if n == nil || n.Status.State != swarm.NodeStateReady || n.Spec.Availability != swarm.NodeAvailabilityActive {
		return image, false
	}
	from, to := v.Revision(s.ID, t.Revision), v.Revision(s.ID, s.Revision)
	if from == nil || to == nil || query.Deref(to.Run).Pull == runspec.PullNever {
		return image, false
	}
	image = imageOf(to)
	ok = image != imageOf(from) && slices.Equal(constraintsOf(from), constraintsOf(to))
	image.Service, image.Auth = s.Spec.Name, to.RegistryAuth
	return image, ok
}

func imageOf(r *state.Revision) assignment.Prepull {
	run := query.Deref(r.Run)
	return assignment.Prepull{Image: query.Deref(r.Spec.TaskTemplate.ContainerSpec).Image, ImageID: run.ImageID, Platform: run.Platform}
}

func constraintsOf(r *state.Revision) []string {
	return query.Deref(r.Spec.TaskTemplate.Placement).Constraints
}
