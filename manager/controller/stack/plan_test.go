package stack

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// app is a stack at revision 2, whose services web and db each have one task.
func app(s state.Stack, web func(*state.Task)) *statetest.Store {
	s.Name = "app"
	store := statetest.New(&s, statetest.Node("n1"),
		&state.StackRevision{Stack: "app", Number: 1, Outcome: stackspec.Deployed}, &state.StackRevision{Stack: "app", Number: 2})
	for _, name := range []string{"app_db", "app_web"} {
		svc, r := statetest.Service(name, 1, statetest.InStack("app"))
		task := statetest.Task(name+".1", name, 1, "n1")
		if name == "app_web" {
			svc.DependsOn = []api.Dependency{{Service: "app_db", Condition: api.Started}}
			web(task)
		} else {
			task.Restarts.Count = converge.MaxQuickRestarts // web is not excused by a db that has just started
		}
		store.Put(svc, r, task)
	}
	return store
}

func healthy(*state.Task) {}

func crashing(t *state.Task) {
	t.Status.State, t.Status.Err, t.Restarts.Quick = taskstate.Ready, "exit 1", converge.MaxQuickRestarts+1
}

func starting(t *state.Task) { t.Status.State, t.Status.Err = taskstate.Starting, "waits for its disk" }

// noRestore fails the test when a plan wants to bring something back.
func noRestore(t *testing.T) Restore {
	return func(*state.View, string, uint64, string, time.Time) ([]state.Change, error) {
		t.Error("something is brought back")
		return nil, nil
	}
}

func TestPlanSaysWhatBecameOfADeploy(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		name    string
		stack   state.Stack
		web     func(*state.Task)
		after   time.Duration
		phase   stackspec.Phase
		message string
		outcome stackspec.Phase // of revision 2
	}{
		{"all converged", state.Stack{Revision: 2, Phase: stackspec.Deploying}, healthy, time.Minute, stackspec.Deployed, "", stackspec.Deployed},
		{"not yet", state.Stack{Revision: 2, Phase: stackspec.Deploying, Since: now}, starting, time.Minute, stackspec.Deploying, "", ""},
		{"crash loop", state.Stack{Revision: 2, Phase: stackspec.Deploying}, crashing, 0, stackspec.Failed, "service app_web: its tasks keep failing: exit 1", stackspec.Failed},
		{
			"too late",
			state.Stack{Revision: 2, Phase: stackspec.Deploying, Since: now, Deadline: now.Add(30 * time.Second)},
			starting, time.Minute,
			stackspec.Failed, "not all services have converged within 30s; service app_web: 0 of 1 tasks running; waits for its disk", stackspec.Failed,
		},
		{"it got over it", state.Stack{Revision: 2, Phase: stackspec.Failed, Message: "x"}, healthy, time.Minute, stackspec.Deployed, "", stackspec.Deployed},
		{"it did not", state.Stack{Revision: 2, Phase: stackspec.Failed, Message: "x"}, crashing, time.Minute, stackspec.Failed, "x", ""},
		{"back again", state.Stack{Revision: 2, Phase: stackspec.RollingBack, Message: "why"}, healthy, time.Minute, stackspec.RolledBack, "why", stackspec.Deployed},
		{
			"back, and no better",
			state.Stack{Revision: 2, Phase: stackspec.RollingBack, Message: "why", Atomic: true, Fallback: 1},
			crashing, 0,
			stackspec.Failed, "why; then the rollback failed: service app_web: its tasks keep failing: exit 1", stackspec.Failed,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			store := app(c.stack, c.web)
			store.Apply(plan(store.View(), "app", now.Add(c.after), noRestore(t)).changes...)
			s, r := store.View().Stack("app"), store.View().StackRevision("app", 2)
			if s.Phase != c.phase || s.Message != c.message || r.Outcome != c.outcome {
				t.Errorf("%s %q, revision %q; want %s %q, revision %q", s.Phase, s.Message, r.Outcome, c.phase, c.message, c.outcome)
			}
			if again := plan(store.View(), "app", now.Add(c.after), noRestore(t)); len(again.changes) > 0 {
				t.Errorf("a second look changes %v", again.changes)
			}
		})
	}
}

func TestPlanBringsAnAtomicDeployBack(t *testing.T) {
	store := app(state.Stack{Revision: 2, Phase: stackspec.Deploying, Atomic: true, Fallback: 1}, crashing)
	got := plan(store.View(), "app", time.Now(), func(_ *state.View, name string, to uint64, why string, _ time.Time) ([]state.Change, error) {
		if name != "app" || to != 1 || !strings.Contains(why, "service app_web: its tasks keep failing: exit 1; automatic rollback to revision 1") {
			t.Errorf("brings revision %d of %s back: %s", to, name, why)
		}
		return []state.Change{state.Put(&state.Stack{Name: name, Revision: 3, Phase: stackspec.RollingBack})}, nil
	})
	store.Apply(got.changes...)
	if s := store.View().Stack("app"); s.Revision != 3 || store.View().StackRevision("app", 2).Outcome != stackspec.RolledBack {
		t.Errorf("stack %+v", s)
	}

	store = app(state.Stack{Revision: 2, Phase: stackspec.Deploying, Atomic: true, Fallback: 1}, crashing)
	got = plan(store.View(), "app", time.Now(), func(*state.View, string, uint64, string, time.Time) ([]state.Change, error) {
		return nil, errors.New("secret db does not exist")
	})
	store.Apply(got.changes...)
	if s := store.View().Stack("app"); s.Phase != stackspec.Failed || !strings.Contains(s.Message, "cannot roll back to revision 1: secret db") {
		t.Errorf("stack %+v", s)
	}
}

// run has a Follower follow stacks, and ends every task that is to stop, as
// orchestrator, workers and reaper do.
func run(t *testing.T, store *statetest.Store, during func()) {
	t.Helper()
	f, err := New(Config{Store: store, Restore: noRestore(t), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- f.Run(ctx) }()
	during()
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("Run: %v", err)
	}
}

func services(v *state.View) (names []string) {
	for s := range v.Services() {
		names = append(names, s.Spec.Name)
	}
	return names
}

func TestRunTakesAStackApartDependentsFirst(t *testing.T) {
	for _, c := range []struct {
		name  string
		stack state.Stack
		left  bool // the stack itself stays, to tell why
	}{
		{"removed", state.Stack{Phase: stackspec.Removing}, false},
		{"first deploy undone", state.Stack{Phase: stackspec.RollingBack, Message: "why"}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := app(c.stack, healthy)
				secret, outsider := statetest.Secret("s1", "app_secret", 1), statetest.Secret("s2", "secret", 1)
				secret.Spec.Labels[stackspec.Label] = "app"
				net := &state.Network{}
				net.ID, net.Spec.Name, net.Spec.Labels = "net1", "app_default", map[string]string{stackspec.Label: "app"}
				guest, guestRev := statetest.Service("guest", 1, func(s *swarm.ServiceSpec) {
					s.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "net1"}}
				})
				store.Put(secret, outsider, net, guest, guestRev)
				run(t, store, func() {
					look := func(want ...string) {
						t.Helper()
						time.Sleep(time.Second) // virtual
						if got := services(store.View()); !slices.Equal(got, want) {
							t.Errorf("services %v, want %v", got, want)
						}
					}
					look("app_db", "guest")
					store.Apply(state.Delete(state.KindTask, "app_web.1"))
					look("guest")
					store.Apply(state.Delete(state.KindTask, "app_db.1"))
					look("guest")
					if s := store.View().Stack("app"); !strings.Contains(s.Waits, "network app_default is still used by service guest") {
						t.Errorf("stack waits for %q", s.Waits)
					}
					store.Apply(state.Delete(state.KindService, "guest"))
					look()
				})
				v := store.View()
				if v.Network("net1") != nil || v.Secret("s1") != nil || v.Secret("s2") == nil {
					t.Error("a wrong network or secret went")
				}
				if s := v.Stack("app"); c.left && (s == nil || s.Phase != stackspec.RolledBack || s.Message != "why") || !c.left && (s != nil || v.StackRevision("app", 1) != nil) {
					t.Errorf("stack %+v", s)
				}
			})
		})
	}
}

func TestRunForgetsAStackThatOthersRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := app(state.Stack{Revision: 2, Phase: stackspec.Deployed}, healthy)
		run(t, store, func() {
			time.Sleep(time.Second) // virtual
			store.Apply(state.Delete(state.KindService, "app_web"))
			time.Sleep(time.Second) // virtual
			if store.View().Stack("app") == nil {
				t.Error("forgotten too early")
			}
			store.Apply(state.Delete(state.KindService, "app_db"))
			time.Sleep(time.Second) // virtual
			if v := store.View(); v.Stack("app") != nil || v.StackRevision("app", 2) != nil {
				t.Error("something is left of the stack")
			}
		})
	})
}

// A network that only the undone deploy had goes once its tasks have left it.
func TestPlanOfARollbackRemovesNetworks(t *testing.T) {
	store := app(state.Stack{Revision: 2, Phase: stackspec.RollingBack, Since: time.Now()}, healthy)
	late := &state.Network{}
	late.ID, late.Spec.Name, late.Spec.Labels = "late", "app_late", map[string]string{stackspec.Label: "app"}
	leaving := statetest.Task("gone.1", "gone", 1, "n1", statetest.Desired(taskstate.Remove))
	leaving.Networks = []state.TaskNetwork{{NetworkID: "late"}}
	store.Put(late, leaving)
	later := time.Now().Add(time.Minute)
	if got := plan(store.View(), "app", later, noRestore(t)); len(got.changes) > 0 {
		t.Errorf("while a task is on the network: %v", got.changes)
	}
	store.Apply(state.Delete(state.KindTask, "gone.1"))
	store.Apply(plan(store.View(), "app", later, noRestore(t)).changes...)
	if v := store.View(); v.Network("late") != nil || v.Stack("app").Phase != stackspec.RolledBack {
		t.Errorf("network %v, stack %+v", v.Network("late"), v.Stack("app"))
	}
}
