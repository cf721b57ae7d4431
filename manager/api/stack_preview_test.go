package api_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	types "shoal/api"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/api"
	"shoal/manager/task/allocator"
	"shoal/manager/task/orchestrator"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// world is the API beside the loops that act on what it writes, and workers that
// do what they are asked to. It runs inside a synctest bubble.
type world struct {
	store *statetest.Store
	mux   *http.ServeMux
}

// live has the loops of a term run on a state while during does.
func live(t testing.TB, store *statetest.Store, during func(world)) {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	a, errA := api.New(api.Config{Store: store, Log: log})
	o, errO := orchestrator.New(orchestrator.Config{Store: store, Log: log})
	g, errG := allocator.New(allocator.Config{Store: store, Log: log})
	s, errS := scheduler.New(scheduler.Config{Store: store, Log: log})
	if errA != nil || errO != nil || errG != nil || errS != nil {
		t.Fatal(errA, errO, errG, errS)
	}
	w := world{store, http.NewServeMux()}
	for _, r := range a.Routes() {
		w.mux.Handle(r.Method+" "+r.Pattern, r.Handler)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, run := range []func(context.Context) error{o.Run, g.Run, s.Run, w.work} {
		running.Go(func() { _ = run(ctx) }) // ends with ctx: what it did not do is seen
	}
	during(w)
	cancel()
	running.Wait()
}

// work brings every task to where it should be.
func (w world) work(ctx context.Context) error {
	for ctx.Err() == nil {
		changed := w.store.Changed()
		for t := range w.store.View().Tasks() {
			to := max(t.Status.State, min(t.Desired, taskstate.Running))
			if t.Desired > taskstate.Complete {
				to = taskstate.Shutdown
			}
			if t.NodeID == "" || t.Status.State < taskstate.Assigned || t.Status.State.Terminal() || t.Status.State == to {
				continue
			}
			next := *t
			next.Status = taskstate.Status{State: to, At: time.Now(), PID: 1}
			w.store.Put(&next)
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (w world) deploy(d stackspec.Deploy) (stackspec.Plan, error) {
	var plan stackspec.Plan
	raw, err := marshal(d)
	if err != nil {
		return plan, err
	}
	r := httptest.NewRequest(http.MethodPost, "/shoal/v1/stacks/app", bytes.NewReader(raw))
	r.Header.Set("Content-Type", "application/json")
	answer := httptest.NewRecorder()
	w.mux.ServeHTTP(answer, r)
	if answer.Code != http.StatusOK {
		return plan, fmt.Errorf("%d %s", answer.Code, answer.Body)
	}
	return unmarshal[stackspec.Plan](answer.Body.Bytes())
}

// placed are the nodes of the tasks of each service that are not in before.
func placed(before, v *state.View) map[string]string {
	out := map[string]string{}
	for s := range v.ServicesOfStack("app") {
		var nodes []string
		for t := range v.TasksOfService(s.ID) {
			if before.Task(t.ID) == nil && t.Desired <= taskstate.Complete && t.NodeID != "" {
				nodes = append(nodes, t.NodeID)
			}
		}
		slices.Sort(nodes)
		out[s.Spec.Name] = strings.Join(nodes, " ")
	}
	return out
}

func drawStackServices(t *rapid.T, image string) (s stackspec.Spec) {
	for i := range rapid.IntRange(1, 4).Draw(t, "services") {
		w := webSpec(fmt.Sprintf("app_%d", i), rapid.Uint64Range(0, 5).Draw(t, "replicas"))
		w.TaskTemplate.ContainerSpec.Image = image
		w.TaskTemplate.Resources = &swarm.ResourceRequirements{Reservations: &swarm.Resources{NanoCPUs: rapid.Int64Range(0, 2).Draw(t, "cpus") * 1e9}}
		if rapid.Bool().Draw(t, "constrained") {
			w.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.labels.zone==a"}}
		}
		service := stackspec.Service{ServiceSpec: w}
		if i > 0 && rapid.Bool().Draw(t, "depends") {
			service.DependsOn = []types.Dependency{{Service: fmt.Sprintf("app_%d", i-1), Condition: types.Started}}
		}
		s.Services = append(s.Services, service)
	}
	return s
}

// happens deploys specs one after the other, each planned first, and tells where
// the plan and what the loops then did differ.
func happens(t *testing.T, objs []state.Object, specs []stackspec.Spec) (problem string) {
	synctest.Test(t, func(t *testing.T) {
		live(t, statetest.New(objs...), func(w world) {
			time.Sleep(time.Minute) // virtual: nodes get their places in the mesh
			for i, spec := range specs {
				before := w.store.View()
				if i == 2 && len(slices.Collect(before.TasksPending())) > 0 {
					return // so does who gets the room that becomes free
				}
				told, err := w.deploy(stackspec.Deploy{Spec: spec, Plan: true})
				if err != nil || w.store.View().Index() != before.Index() {
					problem = fmt.Sprintf("plan: %v; state changed: %v", err, w.store.View().Index() != before.Index())
					return
				}
				if _, err := w.deploy(stackspec.Deploy{Spec: spec}); err != nil {
					problem = err.Error()
					return
				}
				time.Sleep(10 * time.Minute) // virtual
				want := placed(before, w.store.View())
				if want["app_late"] == "" && len(spec.Services) > len(specs[0].Services) {
					problem = "nothing was placed"
				}
				for _, a := range told.Actions {
					got := strings.Join(a.Nodes, " ")
					if i == 2 && len(a.Nodes) == len(strings.Fields(want[a.Name])) {
						continue
					}
					if diff := cmp.Diff(want[a.Name], got); diff != "" {
						problem += fmt.Sprintf("%s %s, pending %q (-happened +told):\n%s", a.Action, a.Name, a.Pending, diff)
					}
				}
			}
		})
	})
	return problem
}

// What a plan says of nodes is what the loops then do: for a first deploy and for
// one that adds to it. In one that replaces every task it depends on how fast the
// workers are which node a task gets, but not whether it gets one. Now and then the
// loops meet in an order in which equal nodes change places, so a difference counts
// when it is there each time.
func TestPlanOfAStackIsWhatHappens(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		objs := []state.Object{clusterObject()}
		for i := range rapid.IntRange(1, 5).Draw(rt, "nodes") {
			objs = append(objs, statetest.Node(fmt.Sprintf("n%d", i), statetest.Label("zone", rapid.SampledFrom([]string{"a", "b"}).Draw(rt, "zone"))))
		}
		first := drawStackServices(rt, "web:1")
		second := stackspec.Spec{Services: slices.Clone(first.Services)}
		late := webSpec("app_late", rapid.Uint64Range(1, 5).Draw(rt, "late"))
		second.Services = append(second.Services, stackspec.Service{ServiceSpec: late})
		third := stackspec.Spec{Services: slices.Clone(second.Services)}
		for i := range third.Services {
			third.Services[i].TaskTemplate.ForceUpdate = 1
		}
		problem := ""
		for range 5 {
			if problem = happens(t, objs, []stackspec.Spec{first, second, third}); problem == "" {
				return
			}
		}
		rt.Fatal(problem)
	})
}
