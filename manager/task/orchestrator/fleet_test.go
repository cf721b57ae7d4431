package orchestrator_test

import (
	"bytes"
	"context"
	"encoding/json"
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

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/net/httperr"
	managerapi "shoal/manager/api"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator"
	"shoal/manager/task/reaper"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

// fleet is the real API, orchestrator, scheduler and reaper with simulated workers, in virtual
// time. It checks every update of the orchestrator against identities and budgets.
type fleet struct {
	fataler
	*statetest.Store
	mux     *http.ServeMux
	unready map[string]bool // tasks that fail their readiness probe
	primary string          // the task that asks to be updated last
	log     []string        // "+SLOT" for each start, and "-SLOT" for each stop

	mu        sync.Mutex
	violation string
}

func inFleet(t *testing.T, test func(f *fleet)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { runFleet(t, test) })
}

func runFleet(t fataler, test func(f *fleet)) {
	f := &fleet{fataler: t, Store: statetest.New(&state.Cluster{FeatureLevel: state.Level}), mux: http.NewServeMux(), unready: map[string]bool{}}
	for _, id := range []string{"n1", "n2", "n3"} {
		f.join(id)
	}
	log := slog.New(slog.DiscardHandler)
	tasks, err := orchestrator.New(orchestrator.Config{Store: audited{f}, Log: log})
	f.ok(err)
	placement, err := scheduler.New(scheduler.Config{Store: f.Store, Log: log})
	f.ok(err)
	garbage, err := reaper.New(reaper.Config{Store: f.Store})
	f.ok(err)
	handlers, err := managerapi.New(managerapi.Config{Store: f.Store, Log: log})
	f.ok(err)
	for _, r := range handlers.Routes() {
		f.mux.Handle(r.Method+" "+r.Pattern, r.Handler)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	for _, loop := range []func(context.Context) error{tasks.Run, placement.Run, placement.Rebalance, garbage.Run} {
		group.Go(func() { _ = loop(ctx) })
	}
	test(f)
}

type audited struct{ *fleet }

func (a audited) Update(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error {
	return a.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		changes, err := plan(v)
		draft := state.NewDraft(v)
		if err == nil && draft.Add(changes) == nil {
			for s := range v.Services() {
				a.violate(exceedsBudget(v, draft.View(), s))
			}
		}
		return changes, err
	})
}

func (f *fleet) violate(text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.violation == "" {
		f.violation = text
	}
}

func (f *fleet) firstViolation() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.violation
}

// exceedsBudget counts independently of package disruption.
func exceedsBudget(before, after *state.View, s *state.Service) string {
	if s.Scheduling != nil && s.Scheduling.Recreate {
		return ""
	}
	if s.Scheduling == nil || s.Scheduling.Disruption == nil || s.Spec.Mode.Replicated == nil {
		return ""
	}
	serves := func(t *state.Task) bool {
		return t.Desired <= taskstate.Running && t.Status.Available() && !after.NodeGone(t.NodeID)
	}
	left, stopped := map[int]bool{}, map[int]*state.Task{}
	for t := range after.TasksOfService(s.ID) {
		if serves(t) {
			left[t.Slot] = true
		} else if old := before.Task(t.ID); old != nil && serves(old) && t.Desired == taskstate.Shutdown {
			stopped[t.Slot] = t
		}
	}
	replicas := int(*s.Spec.Mode.Replicated.Replicas)
	for slot, t := range stopped {
		update := len(left) >= replicas-1 && before.DifferenceOf(s, t.Revision) != state.DiffersNot
		if !left[slot] && len(left) < s.Scheduling.Disruption.Required(replicas) && !update {
			return fmt.Sprintf("stopping slot %d leaves %d of %d available with %v", slot, len(left), replicas, s.Scheduling.Disruption)
		}
	}
	return ""
}

func (f *fleet) ok(err error) {
	f.Helper()
	if err != nil {
		f.Fatalf("%v", err)
	}
}

// pass lets each worker take a step every second.
func (f *fleet) pass(d time.Duration) {
	f.Helper()
	for range d / time.Second {
		time.Sleep(time.Second) // virtual time
		synctest.Wait()
		f.Apply(f.work(f.View())...)
		synctest.Wait()
		if violation := f.firstViolation(); violation != "" {
			f.Fatalf("%s\n%s", violation, f.dump())
		}
	}
}

func (f *fleet) settle() {
	f.Helper()
	f.pass(time.Minute)
}

func (f *fleet) work(v *state.View) (changes []state.Change) {
	for t := range v.Tasks() {
		if t.Status.State < taskstate.Assigned || t.Status.State.Terminal() || v.NodeGone(t.NodeID) {
			continue
		}
		next := *t
		next.Status = f.step(v, t)
		next.Status.UpdateLast = t.ID == f.primary
		probesDiffer := next.Status.NotReady != t.Status.NotReady || next.Status.UpdateLast != t.Status.UpdateLast
		if next.Status.State != t.Status.State || probesDiffer {
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

// step runs a task. With the image "unready" it never becomes ready, and with "quorum" only
// while two tasks of that image run. Others become ready one step after they start.
func (f *fleet) step(v *state.View, t *state.Task) taskstate.Status {
	status := taskstate.Status{State: t.Status.State, At: time.Now()}
	switch {
	case t.Desired > taskstate.Complete:
		if status.State = taskstate.Shutdown; t.Status.State == taskstate.Running {
			f.log = append(f.log, fmt.Sprint("-", t.Slot))
		}
	case t.Status.State < taskstate.Ready:
		status.State = taskstate.Ready
	case t.Status.State == taskstate.Running:
		peers := 0
		for o := range v.TasksOfService(t.ServiceID) {
			if o.Status.State == taskstate.Running && imageOf(v, o) == "quorum" {
				peers++
			}
		}
		if status.At = t.Status.At; f.unready[t.ID] || imageOf(v, t) == "unready" || imageOf(v, t) == "quorum" && peers < 2 {
			status.NotReady = "probe failed"
		}
	case t.Desired > taskstate.Ready:
		for o := range v.TasksOfSlot(t.ServiceID, t.Slot) {
			live := o.Status.State == taskstate.Running || o.Status.State == taskstate.Orphaned
			if live && v.Node(o.NodeID) != nil && v.HasIdentity(t.ServiceID, t.Revision) {
				f.violate(fmt.Sprintf("slot %d starts a second task", t.Slot))
			}
		}
		status.State, status.NotReady, f.log = taskstate.Running, "starting", append(f.log, fmt.Sprint("+", t.Slot))
	}
	return status
}

func imageOf(v *state.View, t *state.Task) string {
	return v.Revision(t.ServiceID, t.Revision).Spec.TaskTemplate.ContainerSpec.Image
}

func (f *fleet) request(method, path string, in, out any) error {
	body, err := json.Marshal(in)
	f.ok(err)
	r, w := httptest.NewRequestWithContext(context.Background(), method, path, bytes.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	f.mux.ServeHTTP(w, r)
	switch {
	case w.Code >= http.StatusBadRequest:
		return httperr.Parse(w.Code, w.Body.Bytes())
	case out != nil:
		return json.Unmarshal(w.Body.Bytes(), out)
	}
	return nil
}

type edit = func(*api.ServiceSpec)

func identity(s *api.ServiceSpec) { s.Run = &runspec.Spec{Identity: s.Name} }

func runs(image string) edit {
	return func(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = image }
}

func scaled(n uint64) edit {
	return func(s *api.ServiceSpec) { s.Mode.Replicated.Replicas = &n }
}

func everywhere(s *api.ServiceSpec) { statetest.Global(&s.ServiceSpec) }

func updateOrder(order string, parallelism uint64) edit {
	return func(s *api.ServiceSpec) { s.UpdateConfig = &swarm.UpdateConfig{Order: order, Parallelism: parallelism} }
}

func policy(p schedspec.Policy) edit {
	return func(s *api.ServiceSpec) { s.Scheduling = &p }
}

func budget(b schedspec.Budget) edit { return policy(schedspec.Policy{Disruption: &b}) }

func (f *fleet) tryCreate(name string, edits ...edit) (warnings []string, err error) {
	s, _ := statetest.Service(name, 3)
	spec := api.ServiceSpec{ServiceSpec: s.Spec}
	for _, e := range edits {
		e(&spec)
	}
	var out swarm.ServiceCreateResponse
	err = f.request(http.MethodPost, "/services/create", spec, &out)
	return out.Warnings, err
}

// create adds a service with three replicas and waits.
func (f *fleet) create(name string, edits ...edit) string {
	f.Helper()
	warnings, err := f.tryCreate(name, edits...)
	f.ok(err)
	f.settle()
	return strings.Join(warnings, "\n")
}

func (f *fleet) change(name string, edits ...edit) {
	f.Helper()
	var s api.Service
	synctest.Wait()
	f.ok(f.request(http.MethodGet, "/services/"+name, nil, &s))
	for _, e := range edits {
		e(&s.Spec)
	}
	f.ok(f.request(http.MethodPost, fmt.Sprintf("/services/%s/update?version=%d", name, s.Version.Index), s.Spec, nil))
}

// update changes a service, waits, and returns the starts and stops that followed.
func (f *fleet) update(name string, edits ...edit) string {
	f.Helper()
	f.log = nil
	f.change(name, edits...)
	f.settle()
	return strings.Join(f.log, " ")
}

func (f *fleet) join(id string, options ...func(*state.Node)) {
	n := statetest.Node(id, options...)
	n.Description.Hostname, n.Capabilities = id, assignment.Capabilities()
	f.Put(n)
}

func (f *fleet) node(id string, options ...func(*state.Node)) {
	n := *f.View().Node(id)
	for _, o := range options {
		o(&n)
	}
	f.Put(&n)
}

func active(n *state.Node) {
	n.Status.State, n.Spec.Availability, n.StartFirst, n.DownSince = swarm.NodeStateReady, swarm.NodeAvailabilityActive, false, time.Time{}
}

func drainedGently(n *state.Node) {
	n.Spec.Availability, n.StartFirst = swarm.NodeAvailabilityDrain, true
}

func (f *fleet) taint(id string, texts ...string) {
	f.Helper()
	var request api.NodeTaints
	for _, text := range texts {
		taint, err := schedspec.ParseTaint(text)
		f.ok(err)
		request.Taints = append(request.Taints, taint)
	}
	f.ok(f.request(http.MethodPost, fmt.Sprintf("/shoal/v1/nodes/%s/taints?version=%d", id, f.View().Node(id).Version.Index), request, nil))
}

// tasks returns those that are meant to run and do, by slot.
func (f *fleet) tasks(name string) (tasks []*state.Task) {
	v := f.View()
	for t := range v.TasksOfService(v.ServiceByName(name).ID) {
		if t.Desired == taskstate.Running && t.Status.State == taskstate.Running {
			tasks = append(tasks, t)
		}
	}
	return tasks
}

func (f *fleet) nodes(name string) string {
	var ids []string
	for _, t := range f.tasks(name) {
		ids = append(ids, t.NodeID)
	}
	slices.Sort(ids)
	return strings.Join(ids, " ")
}

func (f *fleet) images(name string) string {
	var images []string
	for _, t := range f.tasks(name) {
		images = append(images, imageOf(f.View(), t))
	}
	return strings.Join(images, " ")
}

func (f *fleet) crash(tasks ...*state.Task) {
	for _, t := range tasks {
		failed := *f.View().Task(t.ID)
		failed.Status = taskstate.Status{State: taskstate.Failed, At: time.Now(), Err: "task: non-zero exit (1)"}
		f.Put(&failed)
	}
}

func (f *fleet) converged(name string) bool {
	p, _ := query.Judge(f.View(), f.View().ServiceByName(name), time.Now())
	return p.Converged
}

func (f *fleet) equal(got, want any) {
	f.Helper()
	if got != want {
		f.Fatalf("got %#v, want %#v\n%s", got, want, f.dump())
	}
}

func (f *fleet) contains(text string, want ...string) {
	f.Helper()
	for _, part := range want {
		if !strings.Contains(text, part) {
			f.Fatalf("missing %q in:\n%s\n%s", part, text, f.dump())
		}
	}
}

func (f *fleet) explains(ref string, want ...string) {
	f.Helper()
	var why api.Why
	f.ok(f.request(http.MethodGet, "/shoal/v1/why/"+ref, nil, &why))
	f.contains(strings.Join(slices.Concat([]string{why.Cause}, why.Evidence, why.Fixes), "\n"), want...)
}

func (f *fleet) dump() string {
	var b strings.Builder
	v := f.View()
	for s := range v.Services() {
		fmt.Fprintf(&b, "%s r%d %+v\n", s.Spec.Name, s.Revision, s.UpdateStatus)
		for t := range v.TasksOfService(s.ID) {
			fmt.Fprintf(&b, "  %d %s r%d %v/%v %s%s\n", t.Slot, t.NodeID, t.Revision, t.Desired, t.Status.State, t.Status.NotReady, t.Status.Err)
		}
	}
	return b.String()
}
