package dispatcher

import (
	"testing"

	"shoal/api/ingress"
	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestKeysGoOnlyToIngressNodes(t *testing.T) {
	web, revision := statetest.Service("web", 1)
	web.ActiveRoutes = []ingress.Route{{Host: "a.test", Port: 80}}
	on := func(node string) *proxies {
		cluster := &state.Cluster{FeatureLevel: state.Level, Routing: ingress.Settings{Nodes: []string{"node.id==" + node}}}
		return proxiesOf(statetest.View(cluster, web, revision, statetest.Node("n1"), statetest.Node("n2"),
			&state.Certificate{Host: "a.test", PEM: []byte("key")}, &state.Certificate{Host: "unused.test", PEM: []byte("key")}))
	}
	var known assignment.Known
	var before *proxies
	for i, next := range []*proxies{on("n2"), on("n1"), on("n2"), on("n1"), nil} {
		known, before = known.With(*next.addChanges(nil, before, "n1")), next
		if want := i % 2; len(known.Credentials) != want || known.Ingress.Enabled != (want == 1) {
			t.Errorf("step %d: %+v", i, known)
		}
	}
}

func TestNodeEventsThatAffectProxies(t *testing.T) {
	old := statetest.Node("n1")
	changed := func(change func(*state.Node)) state.Event {
		return state.Event{Old: old, New: statetest.Node("n1", change)}
	}
	for name, c := range map[string]struct {
		event state.Event
		want  bool
	}{
		"joined":    {state.Event{New: old}, true},
		"removed":   {state.Event{Old: old}, true},
		"labeled":   {changed(func(n *state.Node) { n.Spec.Labels["edge"] = "true" }), true},
		"drained":   {changed(func(n *state.Node) { n.Spec.Availability = "drain" }), true},
		"down":      {changed(func(n *state.Node) { n.Status.State = "down" }), false},
		"restarted": {changed(func(n *state.Node) { n.Boot = "next" }), false},
	} {
		if got := affectsProxies(c.event); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestWildcardServesUntilAHostHasItsCertificate(t *testing.T) {
	web, revision := statetest.Service("web", 1)
	web.ActiveRoutes = []ingress.Route{{Host: "*.a.test", Port: 80, TLSSecret: "pem"}, {Host: "one.a.test", Port: 80}}
	for directory, want := range map[string]int{"": 0, "https://acme.test": 1} {
		issued := &state.Certificate{Host: "one.a.test", PEM: []byte("key"), Directory: directory}
		p := proxiesOf(statetest.View(&state.Cluster{FeatureLevel: state.Level}, web, revision, issued))
		if len(p.credentials) != want {
			t.Errorf("from %q: proxies get %v", directory, p.credentials)
		}
	}
}
