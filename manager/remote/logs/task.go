package logs

import (
	"context"
	"net/url"
	"slices"

	"github.com/containerd/errdefs"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// read reads the logs of a task's containers, to the end of the task if logs are
// followed. It fails only if the client has gone.
func (c *collector) read(ctx context.Context, slots *semaphore.Weighted, t *state.Task, fresh bool) error {
	sources := c.sources(t, fresh)
	if !c.follow {
		if err := slots.Acquire(ctx, 1); err != nil {
			return err
		}
		defer slots.Release(1)
		return c.copyAll(ctx, sources)
	}
	var g errgroup.Group
	for _, s := range sources {
		if !s.container.Init {
			g.Go(func() error { return s.follow(ctx) })
		} else if err := s.follow(ctx); err != nil {
			return err
		}
	}
	return g.Wait()
}

func (c *collector) copyAll(ctx context.Context, sources []*source) error {
	for _, s := range sources {
		switch err := s.copy(ctx); {
		case s.broke != nil:
			return s.broke
		case err != nil && !errdefs.IsNotFound(err):
			c.note(err.Error())
			return nil // the other containers are on the same node
		}
	}
	return nil
}

// sources returns the selected containers of a task, in the order in which they start.
func (c *collector) sources(t *state.Task, fresh bool) (sources []*source) {
	v := c.Store.View()
	all := query.Containers(v, t)
	only, _ := query.FindContainer(v, t, c.only) // a task of another revision may lack it
	for i, container := range all {
		if c.only != "" && container != only {
			continue
		}
		s := &source{
			collector: c, task: t, container: container, siblings: all, node: query.NodeName(v, t.NodeID),
			name: runspec.ContainerName(query.TaskName(v, t), container.Name), fresh: fresh || c.follow && i > initializing(t, all),
		}
		if c.records != nil {
			s.sentUntil = c.records.readTo[t.NodeID]
		}
		s.form = form{framed: !c.tty, timestamps: c.timestamps, details: c.details, own: attributesOf(t)}
		if container.Name != "" {
			s.form.own = append(s.form.own, runspec.ContainerLabel+"="+url.QueryEscape(container.Name))
		}
		sources = append(sources, s)
	}
	return sources
}

// initializing returns the index of the init container that a task waits for, or len(all).
func initializing(t *state.Task, all []query.Container) int {
	i := slices.IndexFunc(all, func(c query.Container) bool { return c.Init && c.Name == t.Status.Container })
	// Init containers may still follow an early sidecar or the pause container.
	beforeMain := t.Status.Container != "" && t.Status.PID == 0
	if i < 0 && !beforeMain || t.Status.State != taskstate.Starting {
		return len(all)
	}
	return max(i, 0)
}

// checkContainer fails if the selection has tasks, and none has the named container.
func (s selection) checkContainer(v *state.View, name string) (err error) {
	if name == "" {
		return nil
	}
	for t := range s.tasks(v) {
		if _, err = query.FindContainer(v, t, name); err == nil {
			break
		}
	}
	return err
}
