package controller_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/managertest"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

var errRejected = errors.New("rejected")

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// advance moves the fake clock and waits until every controller is idle.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func start(t *testing.T, controllers map[string]controller.Controller) (*controller.Runner, *prometheus.Registry) {
	registry := prometheus.NewRegistry()
	r := must(controller.New(controller.Config{Log: slog.New(slog.DiscardHandler), Registerer: registry}))
	go r.Run(t.Context(), controllers)
	return r, registry
}

func TestIsolateFindsExactlyTheFailingItems(t *testing.T) {
	items := []int{0, 1, 2, 3, 4, 5, 6}
	for mask := range 1 << len(items) {
		bad := func(i int) bool { return mask>>i&1 == 1 }
		var applied, failed []int
		err := controller.Isolate(t.Context(), items, func(batch []int) (int, error) {
			batch = batch[:min(len(batch), 3)]
			if i := slices.IndexFunc(batch, bad); i == 1 {
				panic("bug")
			} else if i >= 0 {
				return 0, errRejected
			}
			applied = append(applied, batch...)
			return len(batch), nil
		}, func(i int, _ error) { failed = append(failed, i) })
		good := slices.DeleteFunc(slices.Clone(items), bad)
		if err != nil || !slices.Equal(applied, good) || len(failed) != len(items)-len(good) {
			t.Errorf("mask %07b: applied %v, failed %v, error %v", mask, applied, failed, err)
		}
	}
}

func TestLostLeadershipIsNoFailureOfAnObject(t *testing.T) {
	err := controller.Isolate(t.Context(), []int{1, 2},
		func([]int) (int, error) { return 0, errdefs.ErrUnavailable },
		func(i int, _ error) { t.Errorf("item %d failed", i) })
	if !errdefs.IsUnavailable(err) {
		t.Errorf("got %v, want the store's error", err)
	}
}

func TestOnlyTheFailedControllerRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var healthy, broken atomic.Int32
		r, _ := start(t, map[string]controller.Controller{
			"healthy": func(ctx context.Context) error { healthy.Add(1); <-ctx.Done(); return ctx.Err() },
			"broken": func(ctx context.Context) error {
				switch broken.Add(1) {
				case 1:
					return errRejected
				case 2:
					panic("bug")
				}
				<-ctx.Done()
				return ctx.Err()
			},
		})
		advance(time.Second)
		failures, _ := r.Failures()
		if len(failures) != 1 || failures[0].String() != "the broken controller failed and was restarted: panic: bug" {
			t.Errorf("failures: %v", failures)
		}
		advance(time.Minute)
		if failures, _ = r.Failures(); len(failures) > 0 || healthy.Load() != 1 || broken.Load() != 3 {
			t.Errorf("failures %v after %d and %d starts, want none after 1 and 3", failures, healthy.Load(), broken.Load())
		}
	})
}

// rejecting is a store that rejects every update with a matching change.
type rejecting struct {
	*statetest.Store
	matches func(state.Change) bool
	fixed   atomic.Bool
}

func (s *rejecting) Update(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error {
	return s.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		changes, err := plan(v)
		if !s.fixed.Load() && slices.ContainsFunc(changes, s.matches) {
			return nil, errRejected
		}
		return changes, err
	})
}

func TestRejectedObjectDoesNotAffectOthers(t *testing.T) {
	reaches := func(s taskstate.State) func(state.Change) bool {
		return func(c state.Change) bool {
			task, ok := c.Object().(*state.Task)
			return ok && task.ServiceID == "b" && task.Status.State == s
		}
	}
	for name, matches := range map[string]func(state.Change) bool{
		"orchestrator": reaches(taskstate.New),
		"allocator":    reaches(taskstate.Pending),
		"scheduler":    reaches(taskstate.Assigned),
		"reaper":       func(c state.Change) bool { return c.Key() == "old-b" },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := &rejecting{Store: statetest.New(statetest.Node("n1"), &state.Network{ID: "net"}), matches: matches}
				all := []string{"a", "b", "c"}
				for _, id := range all {
					store.Put(statetest.Service(id, 1, func(s *swarm.ServiceSpec) {
						s.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "net"}}
					}))
					store.Put(statetest.Task("old-"+id, id, 9, "n1", statetest.Desired(taskstate.Remove), statetest.Observed(taskstate.Shutdown)))
				}
				term := managertest.Start(t, managertest.Config{Store: store})
				failingObjects := func() float64 { return managertest.Sum(t, term.Registry, "shoal_controller_failing_objects") }
				unfinished := func() []string {
					return slices.DeleteFunc(slices.Clone(all), func(id string) bool {
						tasks := slices.Collect(store.View().TasksOfService(id))
						return len(tasks) == 1 && tasks[0].Status.State == taskstate.Assigned
					})
				}
				advance(time.Second)
				if got := unfinished(); !slices.Equal(got, []string{"b"}) {
					t.Errorf("unfinished services: %v, want only b", got)
				}

				advance(time.Minute)
				failures, _ := term.Runner.Failures()
				if len(failures) != 1 || failures[0].Controller != name || failures[0].Attempts != 12 || failingObjects() != 1 {
					t.Errorf("failures: %v, want one of %s at attempt 12", failures, name)
				}

				store.fixed.Store(true) // no change of the state announces this
				advance(11 * time.Second)
				if got := unfinished(); len(got) > 0 || failingObjects() != 0 {
					t.Errorf("after the fix: unfinished %v, %v failing objects", got, failingObjects())
				}
			})
		})
	}
}
