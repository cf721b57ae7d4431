package controller_test

import (
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/manager/controller"
	"shoal/manager/managertest"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// nodeRemover returns a queue that deletes the nodes called "stale" and ignores all events.
func nodeRemover(store controller.Store, beforePlan func(id string)) *controller.Queue {
	return &controller.Queue{
		Store: store, Kind: state.KindNode,
		All: func(v *state.View, dirty map[string]bool) {
			for n := range v.Nodes() {
				dirty[n.ID] = true
			}
		},
		Touched: func(*state.View, []state.Event, map[string]bool) {},
		Plan: func(v *state.View, id string, _ time.Time) (r controller.Result, _ error) {
			beforePlan(id)
			if id == "stale" && v.Node(id) != nil {
				r.Changes = []state.Change{state.Delete(state.KindNode, id)}
			}
			return r, nil
		},
	}
}

func TestResyncRepairsAndCountsMissedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := statetest.New(statetest.Node("fine"))
		q := nodeRemover(store, func(id string) {
			if id == "broken" {
				panic("bug")
			}
		})
		r, registry := start(t, map[string]controller.Controller{"remover": q.Run})
		advance(90 * time.Second)
		store.Put(statetest.Node("stale"), statetest.Node("broken"))
		for range 2 { // an object that is being retried counts only once
			advance(time.Minute)
			missed := managertest.Sum(t, registry, "shoal_controller_missed_changes_total")
			failures, _ := r.Failures()
			if store.View().Node("stale") != nil || missed != 2 || len(failures) != 1 || failures[0].Object.ID != "broken" {
				t.Fatalf("%d nodes, %v missed changes, failures %v", store.View().NodeCount(), missed, failures)
			}
		}
	})
}

func TestLongResyncDoesNotDelayEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := statetest.New()
		for i := range 1000 {
			store.Put(statetest.Node(strconv.Itoa(i)))
		}
		var plans atomic.Int32
		q := nodeRemover(store, func(id string) {
			if id != "stale" {
				plans.Add(1)
				<-time.After(5 * time.Millisecond)
			}
		})
		q.Touched = func(_ *state.View, events []state.Event, dirty map[string]bool) {
			for _, e := range events {
				dirty[e.Object().Key()] = true
			}
		}
		_, registry := start(t, map[string]controller.Controller{"remover": q.Run})
		advance(61 * time.Second)
		store.Put(statetest.Node("stale"))
		advance(50 * time.Millisecond)
		if store.View().Node("stale") != nil {
			t.Error("the event waits for the resync")
		}
		advance(10 * time.Second)
		if missed := managertest.Sum(t, registry, "shoal_controller_missed_changes_total"); missed != 0 || plans.Load() != 2000 {
			t.Errorf("%v missed changes after %d plans, want 0 after two passes", missed, plans.Load())
		}
	})
}

func TestResyncSkipsObjectsThatPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var plans atomic.Int32
		q := nodeRemover(statetest.New(statetest.Node("n1")), nil)
		q.Plan = func(_ *state.View, _ string, now time.Time) (controller.Result, error) {
			plans.Add(1)
			return controller.Result{Due: now.Add(50 * time.Second)}, nil
		}
		start(t, map[string]controller.Controller{"poller": q.Run})
		advance(90 * time.Second)
		if plans.Load() != 2 {
			t.Errorf("%d plans, want the first and the one that was due", plans.Load())
		}
	})
}
