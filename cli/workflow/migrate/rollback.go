package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/filters"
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
			s.record.Moved, s.record.Pins = false, nil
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
		err = errors.Join(err, m.returnGroup(ctx, g, from))
	}
	return err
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
	if err := m.awaitStopOnSwarm(ctx, g); err != nil { // after an interrupted move or rollback
		return err
	}
	err := m.poll(ctx, "the tasks to stop on shoal; see 'shoal node ls'", func() (bool, error) {
		services, err := m.Shoal.ServiceList(ctx, swarm.ServiceListOptions{})
		if err != nil {
			return false, err
		}
		tasks, err := m.Shoal.TaskList(ctx, swarm.TaskListOptions{})
		return !slices.ContainsFunc(tasks, func(t swarm.Task) bool {
			return mayRun(t) && t.ServiceID != "" && !slices.ContainsFunc(services, func(s swarm.Service) bool { return s.ID == t.ServiceID })
		}), err
	})
	if err != nil {
		return err
	}
	return backoff.Pause(ctx, releaseDelay)
}

// startOnSwarm pins a service to its data, because Swarm would start it on any node.
func (m *Migration) startOnSwarm(ctx context.Context, s *Service, swarmNow *Cluster) error {
	if err := s.checkReturn(); err != nil {
		return fmt.Errorf("service %s stays stopped, because %w; migrate it again, or gather its volumes on one node", s.spec.Name, err)
	}
	if s.keepsData() && s.record.spread() {
		if !s.record.reproducible(&s.spec.ServiceSpec) {
			fmt.Fprintf(m.Out, "The replicas of service %s may exchange nodes, and with them their data.\n", s.spec.Name)
		} else if err := m.placeReplicas(ctx, s, swarmNow); err != nil {
			return err
		}
	}
	var added []string
	err := m.updateOnSwarm(ctx, s.id, func(spec *swarm.ServiceSpec) {
		s.record.restore(spec)
		if s.keepsData() {
			added = constrain(spec, s.record.pin(swarmNow.Nodes)...)
		}
	})
	if err == nil && len(added) > 0 {
		fmt.Fprintf(m.Out, "Service %s has the new constraint %s to stay with its data.\n", s.spec.Name, strings.Join(added, ", "))
	}
	return err
}

// placeReplicas starts all replicas but the last, one at a time; see reproducible.
// Swarm keeps a task if its node meets the new constraints.
func (m *Migration) placeReplicas(ctx context.Context, s *Service, swarmNow *Cluster) error {
	for n := 1; n < len(s.record.Tasks); n++ {
		step := record{Replicas: uint64(n), Tasks: s.record.Tasks[:n]}
		err := m.updateOnSwarm(ctx, s.id, func(spec *swarm.ServiceSpec) {
			step.restore(spec)
			unfinished := s.record
			unfinished.Pins = constrain(spec, step.pin(swarmNow.Nodes)...)
			unfinished.store(spec)
		})
		if err != nil {
			return err
		}
		err = m.awaitSwarmTasks(ctx, s, n, func(t swarm.Task) bool { return t.NodeID != "" })
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitSwarmTasks waits until n current tasks of a service meet a condition.
func (m *Migration) awaitSwarmTasks(ctx context.Context, s *Service, n int, met func(swarm.Task) bool) error {
	var tasks []swarm.Task
	err := m.poll(ctx, "service "+s.spec.Name+" to start on Swarm", func() (done bool, err error) {
		tasks, err = m.Swarm.TaskList(ctx, swarm.TaskListOptions{Filters: filters.NewArgs(filters.Arg("service", s.id))})
		others := func(t swarm.Task) bool { return t.DesiredState != swarm.TaskStateRunning || !met(t) }
		return len(slices.DeleteFunc(slices.Clone(tasks), others)) >= n, err
	})
	if err != nil {
		return fmt.Errorf("%w%s; see 'docker service ps --no-trunc %s'", err, lastError(tasks), s.spec.Name)
	}
	return nil
}

// returnGroup starts a group on Swarm, and waits for the services that were healthy there.
func (m *Migration) returnGroup(ctx context.Context, g Group, swarmNow *Cluster) (err error) {
	var started Group
	for _, s := range g {
		failure := m.startOnSwarm(ctx, s, swarmNow)
		if err = errors.Join(err, failure); failure == nil && s.record.Healthy {
			started = append(started, s)
		}
	}
	for _, s := range started {
		running := func(t swarm.Task) bool { return t.Status.State == swarm.TaskStateRunning }
		if failure := m.awaitSwarmTasks(ctx, s, max(int(s.record.Replicas), 1), running); failure != nil {
			return errors.Join(err, failure)
		}
	}
	return err
}

// lastError describes the newest task that has an error, as the end of a message.
func lastError(tasks []swarm.Task) string {
	failed := slices.DeleteFunc(slices.Clone(tasks), func(t swarm.Task) bool { return t.Status.Err == "" })
	if len(failed) == 0 {
		return ""
	}
	return ": " + slices.MaxFunc(failed, func(a, b swarm.Task) int { return a.CreatedAt.Compare(b.CreatedAt) }).Status.Err
}
