package migrate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/backoff"
)

// releaseDelay lets shoal's nodes release the ports and engine networks of removed
// services. Swarm would mistake such a network for its own of the same name.
const releaseDelay = 3 * time.Second

// PlanRollback returns the groups that Rollback would return to Swarm.
func (m *Migration) PlanRollback(ctx context.Context, names []string) ([]Group, error) {
	from, to, err := m.read(ctx)
	if err != nil {
		return nil, err
	}
	return planRollback(from, to, names)
}

func planRollback(from, to *Cluster, names []string) (groups []Group, err error) {
	selected, err := selectGroups(from.Services, names)
	for _, services := range selected {
		var g Group
		for _, source := range services {
			r, stopped, err := from.recordOf(source)
			if err != nil {
				return nil, fmt.Errorf("service %s: %w", source.Spec.Name, err)
			}
			if !stopped {
				continue
			}
			s := &Service{id: source.ID, spec: api.ServiceSpec{ServiceSpec: source.Spec}, record: r}
			s.record.Moved = false
			if moved := to.service(source.Spec.Name); moved != nil {
				s.exists = true
				// A volume may have been moved since. A failed start says nothing about the data.
				if now := to.observe(moved); r.Moved && len(now.Tasks) > 0 {
					s.record.Tasks = now.Tasks
				}
			}
			g = append(g, s)
		}
		if len(g) > 0 {
			groups = append(groups, g)
		}
	}
	return groups, err
}

// Rollback removes migrated services from shoal and starts them on Swarm again.
func (m *Migration) Rollback(ctx context.Context, names []string) error {
	from, to, err := m.read(ctx)
	if err != nil {
		return err
	}
	groups, err := planRollback(from, to, names)
	if err != nil {
		return err
	}
	for _, g := range groups {
		fmt.Fprintf(m.Out, "Stopping on shoal: %s\n", g)
		if err := m.removeFromShoal(ctx, g); err != nil {
			return err
		}
		fmt.Fprintf(m.Out, "Starting on Swarm: %s\n", g)
		for _, s := range g {
			if err := m.startOnSwarm(ctx, s, from.Nodes); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *Migration) removeFromShoal(ctx context.Context, g Group) error {
	for _, s := range g {
		if err := m.updateOnSwarm(ctx, s.id, s.record.stop); err != nil { // saves where the data is now
			return err
		}
	}
	for _, s := range g {
		if !s.exists {
			continue
		}
		if err := m.Shoal.ServiceRemove(ctx, s.spec.Name); err != nil {
			return fmt.Errorf("remove service %s from shoal: %w", s.spec.Name, err)
		}
	}
	err := m.poll(ctx, "the tasks to stop on shoal; see 'shoal node ls'", func() (bool, error) {
		now, err := readCluster(ctx, m.Shoal.Client)
		if err != nil {
			return false, err
		}
		return !slices.ContainsFunc(now.Tasks, func(t swarm.Task) bool {
			return mayRun(t) && t.ServiceID != "" && !slices.ContainsFunc(now.Services, func(s swarm.Service) bool { return s.ID == t.ServiceID })
		}), nil
	})
	if err != nil {
		return err
	}
	return backoff.Pause(ctx, releaseDelay)
}

// startOnSwarm pins a service to its data, because Swarm would start it on any node.
func (m *Migration) startOnSwarm(ctx context.Context, s *Service, nodes []swarm.Node) error {
	var added []string
	err := m.updateOnSwarm(ctx, s.id, func(spec *swarm.ServiceSpec) {
		s.record.restore(spec)
		if spec.Mode.Replicated != nil && slices.ContainsFunc(spec.TaskTemplate.ContainerSpec.Mounts, holdsData) {
			added = constrain(spec, s.record.pin(nodes)...)
		}
	})
	if err == nil && len(added) > 0 {
		fmt.Fprintf(m.Out, "Service %s has the new constraint %s to stay with its data.\n", s.spec.Name, strings.Join(added, ", "))
	}
	return err
}
