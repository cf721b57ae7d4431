package dispatcher

import (
	"context"
	"errors"
	"slices"
	"testing"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// rejecting is a store that rejects every update of one object.
type rejecting struct {
	*statetest.Store
	key string
}

func (s rejecting) Update(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error {
	return s.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		changes, err := plan(v)
		if slices.ContainsFunc(changes, func(c state.Change) bool { return c.Key() == s.key }) {
			return nil, errors.New("rejected")
		}
		return changes, err
	})
}

func TestRejectedReportDoesNotBlockOtherWorkers(t *testing.T) {
	store := statetest.New(statetest.Node("n1"), statetest.Node("n2"), statetest.Task("a", "web", 1, "n1"), statetest.Task("b", "web", 2, "n2"))
	d := newDispatcher(t, store, nil)
	d.cfg.Store = rejecting{store, "a"}
	err := d.storeStatuses(t.Context(), []Status{
		{"n1", "a", taskstate.Status{State: taskstate.Failed}},
		{"n2", "b", taskstate.Status{State: taskstate.Failed}},
	})
	a, b := store.View().Task("a").Status.State, store.View().Task("b").Status.State
	if err != nil || a != taskstate.Running || b != taskstate.Failed {
		t.Errorf("tasks are %s and %s, error %v; want running and failed", a, b, err)
	}
}
