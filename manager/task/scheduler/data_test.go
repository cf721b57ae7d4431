package scheduler

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func withVolume(name string, readOnly bool) func(*swarm.ServiceSpec) {
	return func(s *swarm.ServiceSpec) {
		s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: name, Target: "/data", ReadOnly: readOnly}}
	}
}

// busy is a service with a task more on the node than others have.
func busy(node string) []state.Object {
	return append(service("other"), statetest.Task("other.1", "other", 1, node), statetest.Task("other.2", "other", 2, node))
}

func TestTasksGoBackToTheirData(t *testing.T) {
	created := func(at int64) func(*state.Task) { return func(t *state.Task) { t.CreatedAt = time.Unix(at, 0) } }
	withBind := func(s *swarm.ServiceSpec) {
		s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeBind, Source: "/srv/data", Target: "/data"}}
	}
	startFirst := func(s *swarm.ServiceSpec) {
		withBind(s)
		s.UpdateConfig = &swarm.UpdateConfig{Order: swarm.UpdateOrderStartFirst}
	}
	failed := statetest.Observed(taskstate.Failed)
	for name, c := range map[string]struct {
		spec   func(*swarm.ServiceSpec)
		before []state.Object
		want   string
	}{
		"after an update":              {withBind, []state.Object{statetest.Task("old", "db", 1, "n1")}, "n1"},
		"after one that starts first":  {startFirst, []state.Object{statetest.Task("old", "db", 1, "n1")}, "n1"},
		"after a crash":                {withBind, []state.Object{statetest.Task("old", "db", 1, "n1", failed)}, "n1"},
		"where the newest was":         {withBind, []state.Object{statetest.Task("a", "db", 1, "n2", failed, created(1)), statetest.Task("b", "db", 1, "n1", failed, created(2))}, "n1"},
		"not where none ever started":  {withBind, []state.Object{statetest.Task("old", "db", 1, "n1", statetest.Observed(taskstate.Rejected))}, "n2"},
		"not where another slot's are": {withBind, []state.Object{statetest.Task("old", "db", 2, "n1", failed)}, "n2"},
		"without data, anywhere":       {func(*swarm.ServiceSpec) {}, []state.Object{statetest.Task("old", "db", 1, "n1", failed)}, "n2"},
		"a node that is not for it now": {func(s *swarm.ServiceSpec) {
			withBind(s)
			place(swarm.Placement{Constraints: []string{"node.id!=n1"}})(s)
		}, []state.Object{statetest.Task("old", "db", 1, "n1", failed)}, "n2"},
	} {
		t.Run(name, func(t *testing.T) {
			store := storeOf(three()[:2], busy("n1"), service("db", c.spec), c.before, heirs("db", 1))
			if got := settle(t, store, "db")["db.001"]; got != c.want {
				t.Errorf("it is on %q, want %s", got, c.want)
			}
		})
	}
}

func TestServicesThatShareAVolumeMeet(t *testing.T) {
	for name, c := range map[string]struct {
		spec func(*swarm.ServiceSpec)
		want []string
	}{
		"the same volume": {withVolume("site", true), []string{"n1", "n1"}},
		"another volume":  {withVolume("logs", true), []string{"n3", "n3"}}, // replicas stay together
	} {
		t.Run(name, func(t *testing.T) {
			writer := append(service("app", withVolume("site", false)), statetest.Task("app.1", "app", 1, "n1"))
			store := storeOf(three(), busy("n1"), writer, service("web", c.spec), pending("web", 2))
			got := settle(t, store, "web")
			if a, b := got["web.001"], got["web.002"]; min(a, b) != c.want[0] || max(a, b) != c.want[1] {
				t.Errorf("they are on %s and %s, want %v", a, b, c.want)
			}
		})
	}
}

// Two that come together meet, too, and what has ended is forgotten.
func TestVolumesAreCountedPerService(t *testing.T) {
	store := storeOf(three(), service("app", withVolume("site", false)), service("web", withVolume("site", true)), pending("app", 1), pending("web", 1))
	if app, web := settle(t, store, "app")["app.001"], settle(t, store, "web")["web.001"]; app != web {
		t.Errorf("app is on %s, web on %s", app, web)
	}
	n, d := newNodeInfo(), &demand{name: "web", volumes: []string{"site"}}
	n.take(d, +1)
	if n.shares(d) || !n.shares(&demand{name: "app", volumes: d.volumes}) {
		t.Error("a volume is shared with others only")
	}
	if n.take(d, -1); len(n.volumes) != 0 {
		t.Errorf("left: %v", n.volumes)
	}
}
