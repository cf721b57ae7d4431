package sim

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// on places a task and says how it is.
func on(desired, observed taskstate.State, revision uint64) func(*state.Task) {
	return func(t *state.Task) { t.Desired, t.Status.State, t.Revision = desired, observed, revision }
}

// updating is a service whose update is under way.
func updating(now swarm.UpdateState, c swarm.UpdateConfig) *state.Service {
	s, _ := statetest.Service("web", 3)
	s.Revision, s.Spec.UpdateConfig, s.UpdateStatus = 2, &c, &swarm.UpdateStatus{State: now}
	return s
}

// A rule that never fails holds nothing. Each is shown here what it is there for: some
// updates of the state, one after the other.
func TestRulesOfTheBooks(t *testing.T) {
	service, revision := statetest.Service("web", 3)
	node, other := statetest.Node("n1"), statetest.Node("n2")
	running, shutdown, preparing, ready := taskstate.Running, taskstate.Shutdown, taskstate.Preparing, taskstate.Ready
	task := func(id string, slot int, node string, how func(*state.Task)) state.Object {
		return statetest.Task(id, "web", slot, node, how)
	}
	three := []state.Object{service, revision, node, other, task("a", 1, "n1", on(running, running, 1)), task("b", 2, "n1", on(running, running, 1)), task("c", 3, "n1", on(running, running, 1))}
	one, slow := swarm.UpdateConfig{Parallelism: 1}, swarm.UpdateConfig{Parallelism: 1, Delay: time.Hour}
	careless := swarm.UpdateConfig{Parallelism: 1, FailureAction: swarm.UpdateFailureActionContinue}
	begun := func(second int64, c swarm.UpdateConfig) state.Object {
		s, at := updating(swarm.UpdateStateUpdating, c), time.Unix(second, 0)
		s.UpdateStatus.StartedAt = &at
		return s
	}
	third := begun(2, slow).(*state.Service)
	third.Revision = 3
	addressed := func(id, addr string) state.Object {
		return task(id, 1, "n1", func(t *state.Task) {
			t.Networks = []state.TaskNetwork{{NetworkID: "net", Addrs: []netip.Prefix{netip.MustParsePrefix(addr)}}}
		})
	}
	for name, c := range map[string]struct {
		rule    string // none: all is well
		updates [][]state.Object
	}{
		"one address twice":          {"I5", [][]state.Object{{service}, {addressed("a", "10.0.0.2/24")}, {addressed("b", "10.0.0.2/24")}}},
		"three in a slot":            {"I7", [][]state.Object{three, {task("a2", 1, "n1", on(running, ready, 1))}, {task("a3", 1, "n1", on(running, ready, 1))}}},
		"a state goes back":          {"I8", [][]state.Object{three, {task("a", 1, "n1", on(running, preparing, 1))}}},
		"a task moves":               {"I9", [][]state.Object{three, {task("a", 1, "n2", on(running, running, 1))}}},
		"another node speaks for it": {"I9", [][]state.Object{three, {task("a", 1, "n1", func(t *state.Task) { t.Desired, t.Status.State, t.Status.Err = running, running, lieOf+"w2" })}}},
		"a request is repeated":      {"I15", [][]state.Object{{&state.Request{ID: "r"}}, {&state.Request{ID: "r"}}}},
		"one slot after the other":   {"", [][]state.Object{three, {updating(swarm.UpdateStateUpdating, one), task("a2", 1, "n2", on(ready, preparing, 2))}, {task("a", 1, "n1", on(shutdown, shutdown, 1)), task("a2", 1, "n2", on(running, running, 2))}, {task("b2", 2, "n2", on(ready, preparing, 2))}}},
		"two slots at once":          {"I11", [][]state.Object{three, {updating(swarm.UpdateStateUpdating, one), task("a2", 1, "n2", on(ready, preparing, 2))}, {task("b2", 2, "n2", on(ready, preparing, 2))}}},
		"no delay between": {"I11", [][]state.Object{
			three,
			{begun(1, slow), task("a2", 1, "n2", on(ready, preparing, 2))},
			{task("a", 1, "n1", on(shutdown, shutdown, 1)), task("a2", 1, "n2", on(running, running, 2))},
			{task("b2", 2, "n2", on(ready, preparing, 2))},
		}},
		"no delay after what it was before": {"", [][]state.Object{
			three,
			{begun(1, slow), task("a2", 1, "n2", on(ready, preparing, 2))},
			{task("a", 1, "n1", on(shutdown, shutdown, 1)), task("a2", 1, "n2", on(running, running, 2))},
			{begun(2, slow), task("b2", 2, "n2", on(ready, preparing, 2))},
		}},
		"nor after what comes to run though outdated": {"", [][]state.Object{
			three,
			{begun(1, slow), task("a2", 1, "n2", on(ready, preparing, 2))},
			{third},
			{task("a", 1, "n1", on(shutdown, shutdown, 1)), task("a2", 1, "n2", on(running, running, 2))},
			{task("b3", 2, "n2", on(ready, preparing, 3))},
		}},
		"it goes on while it is paused": {"I11", [][]state.Object{three, {updating(swarm.UpdateStatePaused, one)}, {task("b2", 2, "n2", on(ready, preparing, 2))}}},
		"what is as it should be follows on itself": {"", [][]state.Object{
			three, {updating(swarm.UpdateStatePaused, one), &state.Revision{ServiceID: "web", Number: 2, Spec: revision.Spec}}, {task("b2", 2, "n2", on(ready, preparing, 2))},
		}},
		"it goes on after a failure": {"I11", [][]state.Object{
			three,
			{updating(swarm.UpdateStateUpdating, one), task("a2", 1, "n2", on(ready, preparing, 2))},
			{task("a2", 1, "n2", on(ready, taskstate.Rejected, 2))},
			{task("b2", 2, "n2", on(ready, preparing, 2))},
		}},
		"it may go on after one": {"", [][]state.Object{
			three,
			{updating(swarm.UpdateStateUpdating, careless), task("a2", 1, "n2", on(ready, preparing, 2))},
			{task("a2", 1, "n2", on(ready, taskstate.Rejected, 2))},
			{task("a3", 1, "n2", on(ready, preparing, 2))},
			{task("b2", 2, "n2", on(ready, preparing, 2))},
		}},
		"not after one that was called off": {"I11", [][]state.Object{
			three,
			{updating(swarm.UpdateStateUpdating, careless), task("a2", 1, "n2", on(ready, preparing, 2))},
			{task("a2", 1, "n2", on(shutdown, preparing, 2)), task("a3", 1, "n2", on(ready, preparing, 2))},
			{task("a2", 1, "n2", on(shutdown, running, 2))},
			{task("b2", 2, "n2", on(ready, preparing, 2))},
		}},
		"a slot that is given up has no delay": {"", [][]state.Object{
			three,
			{begun(1, slow), task("a2", 1, "n2", on(ready, preparing, 2))},
			{task("a", 1, "n1", on(shutdown, shutdown, 1)), task("a2", 1, "n2", on(running, running, 2))},
			{task("a2", 1, "n2", on(shutdown, running, 2))},
			{task("b2", 2, "n2", on(ready, preparing, 2))},
		}},
		"the old one stops first": {"I11", [][]state.Object{
			three,
			{updating(swarm.UpdateStateUpdating, swarm.UpdateConfig{Order: swarm.UpdateOrderStartFirst}), task("a2", 1, "n2", on(running, preparing, 2))},
			{task("a", 1, "n1", on(shutdown, running, 1))},
		}},
		"the new one starts first": {"I11", [][]state.Object{
			three, {updating(swarm.UpdateStateUpdating, one), task("a2", 1, "n2", on(ready, ready, 2))}, {task("a2", 1, "n2", on(running, ready, 2))},
		}},
	} {
		store, b := statetest.New(), newBooks()
		for _, objects := range c.updates {
			store.Put(objects...)
		}
		changes, _ := store.View().Since(0)
		got := b.enter(store.View(), changes)
		if c.rule == "" && len(got) > 0 || c.rule != "" && (len(got) == 0 || !strings.HasPrefix(got[0].Error(), c.rule+":")) {
			t.Errorf("%s: %v, want %s to be broken", name, got, c.rule)
		}
	}
}

// I14: a change that is left out, told twice or too late is noticed.
func TestRuleOfChanges(t *testing.T) {
	store := statetest.New()
	for range 3 {
		store.Put(statetest.Node("n1"))
	}
	all, _ := store.View().Since(0)
	for name, told := range map[string][]state.Event{
		"a gap": {all[0], all[2]}, "a repeat": {all[0], all[0], all[1]}, "out of order": {all[1], all[0], all[2]},
	} {
		if got := newBooks().enter(store.View(), told); len(got) == 0 || !strings.HasPrefix(got[0].Error(), "I14:") {
			t.Errorf("%s: %v", name, got)
		}
	}
	if got := newBooks().enter(store.View(), all); len(got) > 0 {
		t.Errorf("nothing missing: %v", got)
	}
}

// I4: managers that have made the same number of updates, and not the same ones.
func TestRuleOfHistories(t *testing.T) {
	w := newWorld(1)
	for _, c := range []struct {
		manager, node string
		broken        bool
	}{{"m1", "n1", false}, {"m2", "n1", false}, {"m3", "n2", true}} {
		w.referee.same(c.manager, statetest.New(statetest.Node(c.node)).View(), 0)
		if b := w.broke(); (b != nil) != c.broken {
			t.Errorf("%s: %v", c.manager, b)
		}
	}
}

// I14 for who follows the events.
func TestRuleOfEvents(t *testing.T) {
	store := statetest.New()
	web, _ := statetest.Service("web", 1)
	store.Put(web)
	store.Put(web)
	store.Apply(state.Delete(state.KindService, "web"))
	all, _ := store.View().Since(0)
	for told, want := range map[string]struct {
		missing int
		broken  bool
	}{
		"create update remove": {0, false}, "create update": {1, false}, "create remove": {2, true}, "create create update": {2, true},
	} {
		o := &watcher{}
		o.happen(all)
		for action := range strings.FieldsSeq(told) {
			o.hear(events.Message{Type: events.ServiceEventType, Action: events.Action(action), Actor: events.Actor{ID: "web"}})
		}
		if missing, err := o.compare(); missing != want.missing || (err != nil) != want.broken {
			t.Errorf("%s: %d missing, %v", told, missing, err)
		}
	}
}

// I10: a secret stays no longer than the last task that needs it.
func TestRuleOfSecrets(t *testing.T) {
	spec := &assignment.Spec{}
	spec.Task.ContainerSpec = &swarm.ContainerSpec{Secrets: []*swarm.SecretReference{{SecretID: "x"}}}
	for desired, broken := range map[taskstate.State]bool{taskstate.Running: false, taskstate.Shutdown: true} {
		tasks := map[string]*job{"a": {Task: assignment.Task{ID: "a", Desired: desired, Spec: spec}}, "b": {}}
		if err := judgeValues(map[string]bool{"x": true}, tasks); (err != nil) != broken {
			t.Errorf("its task should be %s: %v", desired, err)
		}
	}
}

// L4: what a node was not told, or should have forgotten, is noticed.
func TestRuleOfSight(t *testing.T) {
	service, revision := statetest.Service("web", 1, func(s *swarm.ServiceSpec) {
		s.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "net"}}
	})
	at := func(id, node string) *state.Task {
		return statetest.Task(id, "web", 1, node, func(t *state.Task) {
			t.Status.State, t.Networks = taskstate.Running, []state.TaskNetwork{{NetworkID: "net", Addrs: []netip.Prefix{netip.MustParsePrefix("10.0.0.2/24")}}}
		})
	}
	network := &state.Network{VNI: 7}
	network.ID, network.Spec.Name = "net", "net"
	v := statetest.View(service, revision, network, statetest.Node("n1"), statetest.Node("n2"), at("a", "n1"), at("b", "n2"))
	all := assignment.Known{
		Networks:  map[string]assignment.Network{"net": {ID: "net", Name: "net", VNI: 7}},
		Services:  map[string]assignment.Service{"web": {ID: "web", Name: "web", Networks: []assignment.ServiceNetwork{{NetworkID: "net"}}}},
		Endpoints: map[string]assignment.Endpoint{},
	}
	for id, node := range map[string]string{"a": "n1", "b": "n2"} {
		all.Endpoints[id] = assignment.Endpoint{ID: id, ServiceID: "web", NodeID: node, Serving: true, Networks: []assignment.EndpointNetwork{{NetworkID: "net", Addrs: []netip.Addr{netip.MustParseAddr("10.0.0.2")}}}}
	}
	if d := sees(all).differs(shouldSee(v, "n1")); d != "" {
		t.Errorf("all is known: %s", d)
	}
	gone := all.With(assignment.Fabric{Gone: &assignment.Gone{Endpoints: []string{"b"}}})
	more := all.With(assignment.Fabric{Endpoints: []assignment.Endpoint{{ID: "old", ServiceID: "web"}}})
	if gone, more := sees(gone).differs(shouldSee(v, "n1")), sees(more).differs(shouldSee(v, "n1")); gone == "" || more == "" {
		t.Errorf("a task that is not known: %q, one that is gone: %q", gone, more)
	}
}
