package pages

import (
	"net/http"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
	"shoal/api/runspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestJobShowsItsLastRun(t *testing.T) {
	c := newShop(t, "shop")
	c.store.Put(scheduled(c.store.View().Service("report")))
	finish := func(result jobspec.State) {
		c.store.Put(&state.Job{ServiceID: "report", Last: jobspec.Status{State: result, Message: "exit code 3"}})
	}
	finish(jobspec.Failed)
	for _, path := range []string{"/services?q=failed", "/services/report"} {
		c.get(path).expect(http.StatusOK, ">last run failed<").without(">idle<")
	}
	finish(jobspec.Succeeded)
	c.get("/services/report").expect(http.StatusOK, ">idle<")
}

func scheduled(job *state.Service) *state.Service {
	s := *job
	s.Job = &jobspec.Policy{Cron: []string{"0 3 * * *"}}
	return &s
}

func TestObjectsOnADownNodeAreUnavailable(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/volumes/v1").expect(http.StatusOK, `id="snapshot"`).without("unavailable")
	c.store.Put(statetest.Node("n1", statetest.Down, func(n *state.Node) { n.Description.Hostname = "h3" }))
	for _, path := range []string{"/volumes?q=unavailable", "/volumes/v1", "/services/web", "/nodes/n1"} {
		c.get(path).expect(http.StatusOK, ">unavailable: h3 is down<").without(">ready<", `id="snapshot"`, "/tasks/t1/terminal")
	}
	c.get("/volumes/v1").expect(http.StatusOK, `title="Node h3 is down" disabled`)
	orphan := volume("v2", "orphan")
	orphan.Location.NodeID = "removed"
	c.store.Put(orphan)
	c.get("/volumes/v2").expect(http.StatusOK)
}

func TestServiceShowsItsContainers(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/services/web").expect(http.StatusOK).without("/containers")
	service, revision := statetest.Service("api", 1, statetest.InStack("shop"), func(s *swarm.ServiceSpec) {
		s.TaskTemplate.ContainerSpec.Command = []string{"web"}
		s.TaskTemplate.ContainerSpec.Args = []string{"talk", "20", "3", "--token=abc", "sensitive-value-web:2"}
	})
	revision.Run = &runspec.Spec{
		InitContainers: []runspec.Container{{Name: "migrate", Spec: swarm.ContainerSpec{Image: "db:1", Args: []string{"up", "--all"}}}},
		Sidecars:       []runspec.Container{{Name: "proxy", Spec: swarm.ContainerSpec{Image: "envoy:1"}}},
	}
	c.store.Put(service, revision)
	c.get("/services/api").expect(http.StatusOK, `hx-get="/services/api/containers"`).without("sensitive-value")
	c.get("/services/api/containers").expect(http.StatusOK, ">web<", ">(hidden) (hidden) (hidden) (hidden) (hidden)<", "migrate (db:1)", ">(hidden) (hidden)<", "proxy (envoy:1)")
}

func TestLabelsFitTheirObject(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/nodes/n1").expect(http.StatusOK, "<figcaption><h2>Tasks</h2>").without("Replicas")
	c.get("/services/web").expect(http.StatusOK, "<figcaption><h2>Replicas</h2>")
	c.get("/volumes/v1").expect(http.StatusOK, `Standby copy</h2><p><strong><span class="muted">none`)
}

func TestRefusalGivesItsAdviceOnce(t *testing.T) {
	c := newShop(t, "shop")
	c.failWith(errdefs.ErrPermissionDenied.WithMessage("it requires the admin role; ask an admin for access"))
	c.get("/audit").expect(http.StatusForbidden, "ask an admin for access").without("Ask an administrator")
}
