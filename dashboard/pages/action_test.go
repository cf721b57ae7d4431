package pages

import (
	"errors"
	"net/http"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/autoscale"
	"shoal/internal/net/httperr"
)

func TestServiceActions(t *testing.T) {
	c := newShop(t, "shop")
	spec := func() swarm.ServiceSpec { return c.store.View().Service("web").Spec }
	c.post("/services/web/scale", url.Values{"replicas": {"5"}}).expect(http.StatusOK, `role="status"`, "Scaling web to 5.")
	c.post("/services/web/restart", nil).expect(http.StatusOK, "Restarting web.")
	if s := spec(); *s.Mode.Replicated.Replicas != 5 || s.TaskTemplate.ForceUpdate != 1 || len(s.TaskTemplate.ContainerSpec.Env) != 3 {
		t.Errorf("after scaling and restarting: %+v", s)
	}
	c.post("/services/web/rollback?from=4&to=1", nil).expect(http.StatusOK)
	if image := spec().TaskTemplate.ContainerSpec.Image; image != "web:1" {
		t.Errorf("image after the rollback: %s", image)
	}
}

func TestBadInputChangesNothing(t *testing.T) {
	c := newShop(t, "shop")
	before := c.store.Updates()
	for _, replicas := range []string{"", "-1", "1.5", "two", "99999999999999999999"} {
		c.post("/services/web/scale", url.Values{"replicas": {replicas}}).expect(http.StatusBadRequest, `role="alert"`)
	}
	c.post("/services/report/scale", url.Values{"replicas": {"2"}}).expect(http.StatusBadRequest, "not replicated")
	for _, query := range []string{"", "to=1", "from=2", "from=2&to=0"} {
		c.post("/services/web/rollback?"+query, nil).expect(http.StatusBadRequest)
	}
	c.post("/services/..%2Fservices%2Fweb/restart", nil).expect(http.StatusNotFound)
	c.get("/services/web/restart").expect(http.StatusNotFound)
	if c.store.Updates() != before {
		t.Error("the state has changed")
	}
}

func TestDrainAndActivate(t *testing.T) {
	c := newShop(t, "shop")
	for _, step := range []struct {
		action string
		want   swarm.NodeAvailability
	}{{"drain", swarm.NodeAvailabilityDrain}, {"activate", swarm.NodeAvailabilityActive}} {
		c.get("/nodes/n1").expect(http.StatusOK, `hx-post="/nodes/n1/`+step.action)
		c.post("/nodes/n1/"+step.action, nil).expect(http.StatusOK)
		if got := c.store.View().Node("n1").Spec.Availability; got != step.want {
			t.Errorf("after %s: %s", step.action, got)
		}
		c.get("/nodes/n1").without(`hx-post="/nodes/n1/` + step.action)
	}
}

func TestUpdateIsRepeatedAfterAConflict(t *testing.T) {
	c := newShop(t, "shop")
	var writes atomic.Int32
	c.setIntercept(func(w http.ResponseWriter, r *http.Request) bool {
		stale := r.Method == http.MethodPost && writes.Add(1) == 1
		if stale {
			httperr.Write(w, errors.New("rpc error: code = Unknown desc = update out of sequence"))
		}
		return stale
	})
	c.post("/services/web/restart", nil).expect(http.StatusOK)
	if got := c.store.View().Service("web").Spec.TaskTemplate.ForceUpdate; got != 1 {
		t.Errorf("restarted %d times", got)
	}
}

func TestLostResponseIsReportedAsUncertain(t *testing.T) {
	c := newShop(t, "shop")
	c.setIntercept(func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) })
	c.post("/services/report/run", nil).expect(http.StatusBadGateway, "may still have been applied")
}

func TestControlsFollowTheRole(t *testing.T) {
	c := newShop(t, "shop")
	controls := []struct{ path, text string }{
		{"/services/web", `id="scale"`},
		{"/services/web", "/tasks/t1/terminal"},
		{"/services/web/history?revision=1", `id="rollback"`},
		{"/releases/shop", `id="rollback"`},
		{"/volumes/v1", `id="snapshot"`},
		{"/services/report", `id="run"`},
		{"/nodes/n1", `id="drain"`},
	}
	for _, role := range []struct {
		rights  access.Rights
		allowed int // the first controls
	}{
		{access.Rights{Role: access.Viewer}, 0},
		{access.Rights{Role: access.Admin, Stacks: []string{"sh*"}}, 5},
		{access.Rights{Role: access.Deployer}, 6},
		{access.Rights{Role: access.Admin}, 7},
	} {
		c.setRights(role.rights)
		for i, control := range controls {
			if got := c.get(control.path); i < role.allowed {
				got.expect(http.StatusOK, control.text)
			} else {
				got.without(control.text)
			}
		}
	}
	c.setRights(access.Rights{Role: access.Viewer, Stacks: []string{"shop"}})
	c.get("/tasks/t1/terminal").expect(http.StatusForbidden, "Permission denied").without(`href="/audit"`)
}

func TestEquivalentCommands(t *testing.T) {
	for want, got := range map[string]string{
		"shoal service rollback web --to 1": rollbackAction("services", "web", rollback{2, 1}, true).Command,
		"shoal stack rollback shop --to 3":  rollbackAction("stacks", "shop", rollback{4, 3}, true).Command,
		"shoal app rollback shop 3":         rollbackAction("releases", "shop", rollback{4, 3}, true).Command,
		`shoal why 'a b' '$(id)' 'it'\''s'`: command("why", "a b", "$(id)", "it's"),
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestScaleDialogShowsLimits(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/services/web").expect(http.StatusOK, `min="0" max="1000000"`).without("autoscaling policy")
	c.post("/services/web/scale", url.Values{"replicas": {"1000001"}}).expect(http.StatusBadRequest, "1000000").without("error: code")
	web := *c.store.View().Service("web")
	web.Autoscale = &autoscale.Policy{Min: 2, Max: 7, Connections: 10}
	c.store.Put(&web)
	c.get("/services/web").expect(http.StatusOK, "The autoscaling policy allows 2 to 7 replicas")
}

func TestTerminalShowsItsDefaultCommand(t *testing.T) {
	newShop(t, "shop").get("/tasks/t1/terminal").expect(http.StatusOK, `shoal exec -it t1 <span id="terminal-arguments">sh -c &#39;command -v bash`)
}
