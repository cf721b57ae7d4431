package migrate

import (
	"context"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/cli/command"
)

// updateOnSwarm changes the spec of a Swarm service.
func (m *Migration) updateOnSwarm(ctx context.Context, id string, change func(*swarm.ServiceSpec)) error {
	return command.Reread(func() error {
		s, _, err := m.Swarm.ServiceInspectWithRaw(ctx, id, swarm.ServiceInspectOptions{})
		if err != nil {
			return err
		}
		change(&s.Spec)
		if _, err := m.Swarm.ServiceUpdate(ctx, id, s.Version, s.Spec, swarm.ServiceUpdateOptions{}); err != nil {
			return fmt.Errorf("update service %s on Swarm: %w", s.Spec.Name, err)
		}
		return nil
	})
}

// stopOnSwarm returns when no container of the group runs on Swarm. It fails if a task
// has moved since the plan, because its data may have moved too.
func (m *Migration) stopOnSwarm(ctx context.Context, g Group) error {
	now, err := readCluster(ctx, m.Swarm)
	if err != nil {
		return err
	}
	for _, s := range g {
		if source := now.service(s.spec.Name); source != nil && s.keepsData() {
			if r, _, _ := now.recordOf(source); !slices.Equal(r.Tasks, s.record.Tasks) {
				return fmt.Errorf("the tasks of service %s have changed since the plan was made: run the command again", s.spec.Name)
			}
		}
	}
	for _, s := range g {
		if err := m.updateOnSwarm(ctx, s.id, s.record.stop); err != nil {
			return err
		}
	}
	return m.awaitStopOnSwarm(ctx, g)
}

// awaitStopOnSwarm ignores nodes that are down, whose tasks Swarm has replaced.
func (m *Migration) awaitStopOnSwarm(ctx context.Context, g Group) error {
	own := filters.NewArgs()
	for _, s := range g {
		own.Add("service", s.id)
	}
	nodes, err := m.Swarm.NodeList(ctx, swarm.NodeListOptions{})
	if err != nil {
		return err
	}
	now := Cluster{Nodes: nodes}
	return m.poll(ctx, "the tasks to stop on Swarm", func() (bool, error) {
		tasks, err := m.Swarm.TaskList(ctx, swarm.TaskListOptions{Filters: own})
		return !slices.ContainsFunc(tasks, func(t swarm.Task) bool { return mayRun(t) && isReady(now.node(t.NodeID)) }), err
	})
}
