package dispatcher

import (
	"testing"

	"shoal/api/assignment"
	"shoal/api/ingress"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestKeysGoOnlyToIngressNodes(t *testing.T) {
	web, revision := statetest.Service("web", 1)
	web.ActiveRoutes = []ingress.Route{{Host: "a.test", Port: 80}}
	on := func(node string) *proxies {
		cluster := &state.Cluster{FeatureLevel: state.LevelRoutes, Routing: ingress.Settings{Nodes: []string{"node.id==" + node}}}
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
