package oneoff

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"shoal/api"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// Leases removes one-off tasks that nobody waits for. Heartbeats stay in the leader's
// memory, so each term starts with new leases.
type Leases struct {
	Store controller.Store

	mu      sync.Mutex
	expires map[string]time.Time // by service ID
}

// Renew extends a lease.
func (l *Leases) Renew(serviceID string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, known := l.expires[serviceID]; known {
		l.expires[serviceID] = time.Now().Add(api.OneOffLease)
	}
}

// Run enforces the leases until ctx ends.
func (l *Leases) Run(ctx context.Context) error {
	l.mu.Lock()
	l.expires = map[string]time.Time{}
	l.mu.Unlock()
	return controller.Loop(ctx, l.Store, controller.Every(time.Second), func(ctx context.Context) (time.Time, error) {
		expired, due := l.check(l.Store.View(), time.Now())
		if len(expired) == 0 {
			return due, nil
		}
		return due, l.Store.Update(ctx, func(v *state.View) (changes []state.Change, _ error) {
			for _, id := range expired {
				if v.Service(id) != nil {
					changes = append(changes, state.Delete(state.KindService, id))
				}
			}
			return changes, nil
		})
	})
}

// check returns the jobs to remove, and when the next lease expires.
func (l *Leases) check(v *state.View, now time.Time) (expired []string, due time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.expires, func(id string, _ time.Time) bool { return v.Service(id) == nil })
	for s := range v.OneOffs() {
		if s.OneOff.Fence != nil && !isFenceNeeded(v, s) {
			expired = append(expired, s.ID)
		}
		if !s.OneOff.IsRun() { // the operation of a drill removes it
			continue
		}
		l.expires[s.ID] = cmp.Or(l.expires[s.ID], now.Add(api.OneOffLease))
		if v.Service(s.OneOff.ServiceID) == nil || !now.Before(l.expires[s.ID]) {
			expired = append(expired, s.ID)
		} else {
			due = controller.Earlier(due, l.expires[s.ID])
		}
	}
	return expired, due
}
