package lease

import (
	"context"
	"fmt"
	"slices"
	"syscall"

	"github.com/containerd/errdefs"
	"github.com/moby/sys/signal"

	"shoal/core/assignment"
	"shoal/worker/engine"
	"shoal/worker/volume/guard"
)

// addLease adds a location to the table, with the containers that its tasks already have.
func (k *Keeper) addLease(ctx context.Context, locationID string) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	lease := &guard.Lease{Containers: map[string]guard.Container{}}
	for _, t := range k.config.Tasks() {
		if !slices.ContainsFunc(t.Volumes, func(v assignment.Volume) bool { return v.Location.ID == locationID }) {
			continue
		}
		containers, err := k.config.Engine.List(ctx, k.config.TaskLabel, t.ID)
		if err != nil {
			return err
		}
		for _, c := range containers {
			if err := k.addContainer(ctx, lease, c.ID); err != nil {
				return err
			}
		}
	}
	k.table[locationID] = lease
	return nil
}

func (k *Keeper) addContainer(ctx context.Context, lease *guard.Lease, id string) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := k.config.Engine.Inspect(ctx, id)
	if err != nil {
		return err
	}
	stop, err := signal.ParseSignal(c.StopSignal)
	if err != nil {
		stop = syscall.SIGTERM // it has none
	}
	lease.Containers[id], k.unchecked[id] = guard.Container{StopSignal: stop}, true
	return nil
}

// dropRemoved keeps a lease from growing with each task.
func (k *Keeper) dropRemoved(ctx context.Context, lease *guard.Lease) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for id := range lease.Containers {
		if _, err := k.config.Engine.Inspect(ctx, id); errdefs.IsNotFound(err) {
			delete(lease.Containers, id)
			k.config.Dir.Forget(id)
		}
	}
}

// checkContainers fails if a container runs where the guard cannot see it, as when the daemon has its own PID namespace.
func (k *Keeper) checkContainers(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for id := range k.unchecked {
		c, err := k.config.Engine.Inspect(ctx, id)
		switch {
		case errdefs.IsNotFound(err):
		case err != nil || c.State == engine.Created:
			continue
		case c.State == engine.Running && !k.config.Host.Signal(id, 0):
			return fmt.Errorf("found no process of container %s; the daemon must run in the host's PID namespace", c.Name)
		}
		delete(k.unchecked, id)
	}
	return nil
}
