package notifier

import (
	"context"
	"maps"
	"sync"
	"time"

	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// deliveries keeps what the destinations have been sent.
type deliveries interface {
	get(d *state.Destination) state.Delivery
	// update does nothing if the destination was removed or replaced meanwhile. change must not alter slices in place.
	update(ctx context.Context, d *state.Destination, change func(*state.Delivery)) error
	// delay is how long changes are collected for one message.
	delay(d *state.Destination) time.Duration
}

func exists(v *state.View, d *state.Destination) bool {
	stored := v.Destination(d.Key())
	return stored != nil && stored.CreatedAt.Equal(d.CreatedAt)
}

// storedDeliveries are in the cluster state, so that the next leader continues them.
type storedDeliveries struct{ store controller.Store }

func (s storedDeliveries) get(d *state.Destination) state.Delivery {
	return query.Deref(s.store.View().Destination(d.Key())).Delivery
}

func (s storedDeliveries) update(ctx context.Context, d *state.Destination, change func(*state.Delivery)) error {
	return s.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		if !exists(v, d) {
			return nil, nil
		}
		next := *v.Destination(d.Key())
		change(&next.Delivery)
		return []state.Change{state.Put(&next)}, nil
	})
}

func (storedDeliveries) delay(d *state.Destination) time.Duration { return d.Spec.Delay }

// localDeliveries are in memory, because nothing can be stored without a leader.
type localDeliveries struct {
	store controller.Store

	mu            sync.Mutex
	byDestination map[*state.Destination]state.Delivery // as its queue has it
}

func (l *localDeliveries) get(d *state.Destination) state.Delivery {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byDestination[d]
}

func (l *localDeliveries) update(_ context.Context, d *state.Destination, change func(*state.Delivery)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byDestination == nil {
		l.byDestination = map[*state.Destination]state.Delivery{}
	}
	next := l.byDestination[d]
	change(&next)
	l.byDestination[d] = next
	v := l.store.View()
	maps.DeleteFunc(l.byDestination, func(known *state.Destination, _ state.Delivery) bool { return !exists(v, known) })
	return nil
}

// delay is 0: lost quorum has lasted for a while already, and nothing else can be grouped with it.
func (*localDeliveries) delay(*state.Destination) time.Duration { return 0 }
