// Package lease renews a node's leases on volumes with automatic failover, and tells the guard
// which containers depend on them.
package lease

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/wakeup"
	"shoal/worker/engine"
	"shoal/worker/volume/guard"
)

const (
	renewEvery = 2 * time.Second
	retryEvery = 250 * time.Millisecond
	// callTimeout limits each call to a manager or to the engine.
	callTimeout = 3 * time.Second
)

// Engine is the part of a Docker Engine that finds the containers of tasks.
type Engine interface {
	List(ctx context.Context, label, value string) ([]engine.Summary, error)
	Inspect(ctx context.Context, id string) (*engine.Container, error)
}

// Config configures a Keeper. All fields are required.
type Config struct {
	Dir       guard.Dir
	Host      guard.Host
	Engine    Engine
	TaskLabel string // the label of containers that has the ID of their task
	Tasks     func() []assignment.Task
	Renew     func(context.Context, assignment.LeaseRequest) (assignment.LeaseGrant, error)
	Log       *slog.Logger
}

// Keeper keeps the leases of a node.
type Keeper struct {
	config Config
	wake   chan struct{}

	lock  *semaphore.Weighted // held during calls to the engine, so callers must be able to give up
	table guard.Table
	// unchecked are the containers whose processes the guard is not known to find.
	unchecked map[string]bool
}

// New returns a Keeper with the leases of the previous daemon.
func New(config Config) *Keeper {
	table, _ := config.Dir.Load() // there is none after a reboot
	unchecked := map[string]bool{}
	for _, lease := range table {
		for id := range lease.Containers {
			unchecked[id] = true
		}
	}
	return &Keeper{config: config, wake: make(chan struct{}, 1), lock: semaphore.NewWeighted(1), table: table, unchecked: unchecked}
}

// Wake tells the Keeper that the tasks have changed.
func (k *Keeper) Wake() { wakeup.Send(k.wake) }

// Stopped reports whether the guard has stopped a container.
func (k *Keeper) Stopped(containerID string) bool { return k.config.Dir.Stopped(containerID) }

// Run renews the leases until ctx ends. It sends nothing while the node has none.
func (k *Keeper) Run(ctx context.Context) error {
	failing := false
	for ctx.Err() == nil {
		wait, err := k.renew(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			k.config.Log.Warn("cannot renew the leases of volumes with failover; their tasks stop if this lasts", "error", err)
		}
		if err == nil && failing {
			k.config.Log.Info("renewed the leases of volumes with failover")
		}
		failing = err != nil
		var due time.Time
		if wait > 0 {
			due = time.Now().Add(wait)
			_ = backoff.Pause(ctx, retryEvery) // limits the rate while tasks change
		}
		_ = backoff.Until(ctx, k.wake, due)
	}
	return ctx.Err()
}

// renew sends one request, and returns when the next one is due, or 0 if none is.
func (k *Keeper) renew(ctx context.Context) (time.Duration, error) {
	if err := k.lock.Acquire(ctx, 1); err != nil {
		return 0, err
	}
	request := k.request(ctx)
	k.lock.Release(1)
	if len(request.Guarded) == 0 {
		return 0, nil
	}
	sentAt := k.config.Host.Uptime()
	call, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	grant, err := k.config.Renew(call, request)
	if err == nil {
		err = k.accept(ctx, grant, sentAt)
	}
	if err != nil {
		return retryEvery, err
	}
	return renewEvery, nil
}

// request confirms a lease only if a guard is running that can stop its containers.
func (k *Keeper) request(ctx context.Context) assignment.LeaseRequest {
	guarded := map[string]string{}
	for _, t := range k.config.Tasks() {
		for _, v := range t.Volumes {
			if v.Leased && !t.Status.State.Terminal() {
				guarded[v.Location.ID] = ""
			}
		}
	}
	err := cmp.Or(k.checkContainers(ctx), k.publish())
	if err != nil {
		k.config.Log.Error("cannot guard the volumes with failover; they will not fail over", "error", err)
	}
	for id, lease := range k.table {
		guarded[id] = lease.Version
		if err != nil {
			guarded[id] = ""
		}
	}
	return assignment.LeaseRequest{Guarded: guarded}
}

// publish makes sure that a guard enforces the table.
func (k *Keeper) publish() error {
	if k.table.Idle(k.config.Host.Uptime()) {
		return nil
	}
	if err := k.config.Dir.Save(k.table); err != nil {
		return err
	}
	return k.config.Host.StartGuard(k.config.Dir)
}

func (k *Keeper) accept(ctx context.Context, grant assignment.LeaseGrant, sentAt time.Duration) error {
	if err := k.lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer k.lock.Release(1)
	var failed error
	for id, granted := range grant.Leases {
		if k.table[id] == nil {
			if err := k.addLease(ctx, id); err != nil {
				failed = err
				continue
			}
		}
		k.table[id].End, k.table[id].Version = sentAt+granted.Duration, granted.Version
	}
	maps.DeleteFunc(k.table, func(id string, l *guard.Lease) bool { return slices.Contains(grant.Released, id) || l.Obsolete(sentAt) })
	return cmp.Or(k.config.Dir.Save(k.table), failed)
}

// Admit puts a container under guard before it starts. It fails with ErrUnavailable while its
// task lacks a lease that it needs.
func (k *Keeper) Admit(ctx context.Context, t assignment.Task, containerID string) error {
	if err := k.lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer k.lock.Release(1)
	for _, v := range t.Volumes {
		lease := k.table[v.Location.ID]
		if lease == nil && !v.Leased {
			continue
		}
		if lease == nil || !lease.Valid(k.config.Host.Uptime()) {
			return apierr.Unavailable("waiting for the leader to grant the lease on volume %s", v.Source)
		}
		k.dropRemoved(ctx, lease)
		if err := k.addContainer(ctx, lease, containerID); err != nil {
			return err
		}
		if err := k.publish(); err != nil {
			return apierr.Unavailable("cannot guard volume %s: %v", v.Source, err)
		}
	}
	return nil
}
