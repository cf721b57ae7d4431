package api_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// dependent is a spec as shoal's own client posts it.
type dependent struct {
	swarm.ServiceSpec
	DependsOn []api.Dependency // nil: null, which says nothing
}

func on(service, condition string) api.Dependency {
	return api.Dependency{Service: service, Condition: condition}
}

func TestDependenciesOutliveClientsThatDoNotKnowThem(t *testing.T) {
	h := newHarness(t)
	given := []api.Dependency{on("db", ""), {Service: "cache", Condition: api.Healthy, Restart: true, Optional: true}}
	if status, text := h.call("POST", "/services/create", dependent{webSpec("web", 1), given}); status != http.StatusCreated {
		t.Fatalf("create: %d %s", status, text)
	}
	want := []api.Dependency{given[1], on("db", api.Started)}
	check := func(when string, want []api.Dependency) {
		t.Helper()
		var got struct{ Spec dependent }
		_, text := h.call("GET", "/services/web", nil)
		if err := json.Unmarshal([]byte(text), &got); err != nil { //nolint:musttag // named as in Docker's API
			t.Fatalf("%s: %v", text, err)
		}
		if diff := cmp.Diff(want, got.Spec.DependsOn); diff != "" {
			t.Errorf("%s (-want +got):\n%s", when, diff)
		}
	}
	check("created", want)
	h.repost(webSpec("web", 2))
	check("posted by Docker's client", want)

	// The setting alone is no update, so a rollback goes where it would have gone.
	h.post("web", "", dependent{webSpec("web", 2), want[1:]})
	check("changed", want[1:])
	if s := h.service("web"); s.Revision != 2 || *s.PreviousSpec.Mode.Replicated.Replicas != 1 {
		t.Errorf("after a change of dependencies: revision %d, previous %+v", s.Revision, s.PreviousSpec)
	}
	h.post("web", "&rollback=previous", webSpec("web", 2))
	check("rolled back", want[1:])
	h.post("web", "", dependent{webSpec("web", 2), []api.Dependency{}})
	check("taken back", nil)
}

func TestDependenciesThatCannotBeAreRefused(t *testing.T) {
	h := newHarness(t)
	for _, s := range []dependent{
		{webSpec("api", 1), []api.Dependency{on("db", ""), on("web", "")}}, // none of them is there yet
		{webSpec("db", 1), []api.Dependency{on("disk", "")}},
	} {
		if status, text := h.call("POST", "/services/create", s); status != http.StatusCreated {
			t.Fatalf("create %s: %d %s", s.Name, status, text)
		}
	}
	for _, c := range []struct {
		on   []api.Dependency
		want string
	}{
		{[]api.Dependency{on("db", "service_ready")}, `invalid DependsOn[0].Condition: "service_ready": allowed values are ["service_started" "service_healthy" "service_completed_successfully"]`},
		{[]api.Dependency{on("db", ""), on("", "")}, `invalid DependsOn[1].Service: ""`},
		{[]api.Dependency{on("db", ""), on("DB", api.Healthy)}, `invalid DependsOn: service DB is listed twice`},
		{[]api.Dependency{on("web", "")}, `cycle: web -> web;`},
		{[]api.Dependency{on("api", "")}, `cycle: web -> api -> web; remove one of these dependencies`},
	} {
		h.refused(c.want, "POST", "/services/create", dependent{webSpec("web", 1), c.on}, nil, http.StatusBadRequest, c.want)
	}
	h.refused("update", "POST", "/services/db/update?version="+h.service("db").Version.String(),
		dependent{webSpec("db", 1), []api.Dependency{on("api", "")}}, nil, http.StatusBadRequest, `cycle: db -> api -> db;`)

	var names []string
	for s := range h.store.View().Dependents("Web") {
		names = append(names, s.Spec.Name)
	}
	if !slices.Equal(names, []string{"api"}) {
		t.Errorf("dependents of web: %v", names)
	}
}

func TestWhyNamesTheServiceThatIsWaitedFor(t *testing.T) {
	prepared := []func(*state.Task){statetest.Desired(taskstate.Ready), statetest.Observed(taskstate.Ready)}
	for _, c := range []struct {
		condition  string
		db         []state.Object
		cause, fix string
	}{
		{api.Started, nil, "waiting for service db, which does not exist", "create service db"},
		{api.Healthy, objects(statetest.Service("db", 2)), "waiting for service db to be healthy", "check the dependency: shoal why db"},
		{api.Completed, objects(statetest.Service("db", 2)), "waiting for service db to complete successfully", "check the dependency: shoal why db"},
		{api.Started, append(objects(statetest.Service("db", 1)), statetest.Task("d", "db", 1, "n1")), "ready, waiting for the previous task to stop", ""},
	} {
		s, r := statetest.Service("web", 1)
		s.DependsOn = []api.Dependency{on("db", c.condition)}
		h := newHarness(t, append(c.db, s, r, statetest.Node("n1"), statetest.Task("t1", "web", 1, "n1", prepared...))...)
		for _, ref := range []string{"t1", "web"} {
			if why := h.why(ref); !strings.Contains(why.Cause, c.cause) || why.Fix != c.fix {
				t.Errorf("%s of %s: %+v, want %q", ref, c.condition, why, c.cause)
			}
		}
	}
}
