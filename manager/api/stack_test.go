package api_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// deploy posts a deploy and returns its plan.
func (h *harness) deploy(name string, d stackspec.Deploy) stackspec.Plan {
	h.Helper()
	code, text := h.call("POST", "/shoal/v1/stacks/"+name, d, "X-Shoal-Request: r"+h.hash()[:20])
	if code != http.StatusOK {
		h.Fatalf("deploy %s: %d %s", name, code, text)
	}
	return decode[stackspec.Plan](h, text)
}

func decode[T any](h *harness, text string) T {
	h.Helper()
	out, err := unmarshal[T]([]byte(text))
	if err != nil {
		h.Fatalf("%v: %s", err, text)
	}
	return out
}

func unmarshal[T any](text []byte) (out T, err error) {
	err = json.Unmarshal(text, &out)
	return out, err
}

func marshal(v any) ([]byte, error) { return json.Marshal(v) }

func (h *harness) stack(name string) stackspec.Stack {
	h.Helper()
	code, text := h.call("GET", "/shoal/v1/stacks/"+name, nil)
	if code != http.StatusOK {
		h.Fatalf("GET stack %s: %d %s", name, code, text)
	}
	return decode[stackspec.Stack](h, text)
}

// actions are what a plan does with each object.
func actions(p stackspec.Plan) map[string]string {
	out := map[string]string{}
	for _, a := range p.Actions {
		out[a.Kind+" "+a.Name] = a.Action
	}
	return out
}

// appSpec is a stack with one of each kind: app_web uses the secret and the
// config, and starts after app_db.
func appSpec(password string) stackspec.Spec {
	web, db := webSpec("app_web", 2), webSpec("app_db", 1)
	on := []swarm.NetworkAttachmentConfig{{Target: "app_default", Aliases: []string{"web"}}}
	web.TaskTemplate.Networks, db.TaskTemplate.Networks = on, []swarm.NetworkAttachmentConfig{{Target: "app_default"}}
	web.TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretName: "app_password", File: &swarm.SecretReferenceFileTarget{Name: "password"}}}
	web.TaskTemplate.ContainerSpec.Configs = []*swarm.ConfigReference{{ConfigName: "app_conf", File: &swarm.ConfigReferenceFileTarget{Name: "/conf"}}}
	return stackspec.Spec{
		Services: []stackspec.Service{
			{ServiceSpec: web, DependsOn: []api.Dependency{{Service: "app_db", Condition: api.Started, Restart: true}}},
			{ServiceSpec: db},
		},
		Networks: []network.CreateRequest{{Name: "app_default"}},
		Secrets:  []swarm.SecretSpec{{Annotations: swarm.Annotations{Name: "app_password"}, Data: []byte(password)}},
		Configs:  []swarm.ConfigSpec{{Annotations: swarm.Annotations{Name: "app_conf"}, Data: []byte("conf")}},
	}
}

func TestStackIsDeployedAsOneChange(t *testing.T) {
	h := newHarness(t, clusterObject())
	before := h.store.Updates()
	got := h.deploy("app", stackspec.Deploy{Spec: appSpec("one")})
	if n := h.store.Updates() - before; n != 1 {
		t.Errorf("%d updates, want 1", n)
	}
	want := map[string]string{"service app_db": "create", "service app_web": "create", "network app_default": "create", "secret app_password": "create", "config app_conf": "create"}
	if diff := cmp.Diff(want, actions(got)); diff != "" || got.Revision != 1 || !got.Changed {
		t.Errorf("revision %d, changed %v, actions (-want +got):\n%s", got.Revision, got.Changed, diff)
	}
	v, web := h.store.View(), h.service("app_web")
	c := web.Spec.TaskTemplate.ContainerSpec
	if id := v.SecretByName("app_password").ID; c.Secrets[0].SecretID != id {
		t.Errorf("app_web has secret %s, want %s", c.Secrets[0].SecretID, id)
	}
	if len(web.Endpoint.VirtualIPs) != 1 || web.Endpoint.VirtualIPs[0].Addr == h.service("app_db").Endpoint.VirtualIPs[0].Addr {
		t.Errorf("virtual addresses %v and %v", web.Endpoint.VirtualIPs, h.service("app_db").Endpoint.VirtualIPs)
	}
	if s := h.stack("app"); s.Phase != stackspec.Deploying || s.Revision != 1 || len(s.Services) != 2 || s.Secrets[0] != "app_password" || s.Networks[0] != "app_default" {
		t.Errorf("stack %+v", s)
	}
}

func TestStackThatIsTheSameIsNotTouched(t *testing.T) {
	h := newHarness(t, clusterObject())
	h.deploy("app", stackspec.Deploy{Spec: appSpec("one")})
	before := h.hash()
	got := h.deploy("app", stackspec.Deploy{Spec: appSpec("one")})
	if got.Changed || got.Revision != 1 || h.hash() != before {
		t.Errorf("the same again: %+v, state changed: %v", got, h.hash() != before)
	}
	for name, action := range actions(got) {
		if action != stackspec.Keep {
			t.Errorf("%s: %s", name, action)
		}
	}
}

func TestStackFollowsNewValuesAndGoesBackWhole(t *testing.T) {
	h := newHarness(t, clusterObject())
	h.deploy("app", stackspec.Deploy{Spec: appSpec("one")})
	first, web := h.store.View().SecretByName("app_password"), h.service("app_web")
	changed := appSpec("two")
	late := webSpec("app_late", 1)
	changed.Services = append(changed.Services, stackspec.Service{ServiceSpec: late})
	got := h.deploy("app", stackspec.Deploy{Spec: changed})
	want := map[string]string{"service app_db": "keep", "service app_late": "create", "service app_web": "recreate", "network app_default": "keep", "secret app_password": "recreate", "config app_conf": "keep"}
	if diff := cmp.Diff(want, actions(got)); diff != "" || got.Revision != 2 {
		t.Errorf("revision %d, actions (-want +got):\n%s", got.Revision, diff)
	}
	if id := h.service("app_web").Spec.TaskTemplate.ContainerSpec.Secrets[0].SecretID; id == first.ID {
		t.Error("app_web does not follow the new value")
	}

	code, text := h.call("POST", "/shoal/v1/stacks/app/rollback", nil)
	if code != http.StatusOK {
		t.Fatalf("rollback: %d %s", code, text)
	}
	back := h.service("app_web")
	if !state.SameJSON(back.Spec, web.Spec) {
		t.Errorf("app_web came back as another:\n%s", cmp.Diff(web.Spec, back.Spec))
	}
	if newest := h.store.View().SecretByName("app_password"); newest.ID != first.ID || string(newest.Spec.Data) != "one" {
		t.Errorf("the secret's newest version is %s, want %s", newest.ID, first.ID)
	}
	if h.store.View().ServiceByName("app_late") != nil {
		t.Error("the service that came later is still there")
	}
	if s := h.stack("app"); s.Phase != stackspec.RollingBack || s.Revision != 3 {
		t.Errorf("stack is %s at revision %d", s.Phase, s.Revision)
	}
	if got := h.deploy("app", stackspec.Deploy{Spec: appSpec("one")}); got.Changed {
		t.Errorf("the first file once more changes something: %v", actions(got))
	}
	code, text = h.call("GET", "/shoal/v1/stacks/app/revisions", nil)
	list := decode[[]stackspec.Revision](h, text)
	if code != http.StatusOK || len(list) != 3 || !list[0].Current || list[0].RollbackTo != 1 || strings.Contains(text, "Data\":\"") {
		t.Errorf("revisions: %d %s", code, text)
	}
}

func TestStackRestartsDependents(t *testing.T) {
	h := newHarness(t, clusterObject())
	h.deploy("app", stackspec.Deploy{Spec: appSpec("one")})
	changed := appSpec("one")
	changed.Services[1].TaskTemplate.ContainerSpec.Image = "db:2"
	got := actions(h.deploy("app", stackspec.Deploy{Spec: changed}))
	if got["service app_db"] != stackspec.Recreate || got["service app_web"] != stackspec.Recreate || h.service("app_web").Spec.TaskTemplate.ForceUpdate != 1 {
		t.Errorf("actions %v", got)
	}
	if again := h.deploy("app", stackspec.Deploy{Spec: changed}); again.Changed {
		t.Errorf("the same again: %v", actions(again))
	}
}

func TestStackKeepsDigestsAndAdoptsWhatStockClientsMade(t *testing.T) {
	const pinned = "web:1@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
	h := newHarness(t, clusterObject())
	for _, name := range []string{"app_web", "app_old"} {
		s := webSpec(name, 2)
		s.Labels, s.TaskTemplate.ContainerSpec.Image = map[string]string{stackspec.Label: "app"}, pinned
		if code, text := h.call("POST", "/services/create", s); code != http.StatusCreated {
			t.Fatal(code, text)
		}
	}
	spec := stackspec.Spec{Services: []stackspec.Service{{ServiceSpec: webSpec("app_web", 3)}}}
	got := h.deploy("app", stackspec.Deploy{Spec: spec, Prune: true})
	if a := actions(got); a["service app_web"] != stackspec.Update || a["service app_old"] != stackspec.Remove || got.Revision != 2 {
		t.Errorf("revision %d, actions %v", got.Revision, a)
	}
	if image := h.service("app_web").Spec.TaskTemplate.ContainerSpec.Image; image != pinned {
		t.Errorf("image %s, want the digest kept", image)
	}
	if code, text := h.call("POST", "/shoal/v1/stacks/app/rollback?to=1", nil); code != http.StatusOK || h.service("app_old") == nil {
		t.Errorf("back to what stock clients had made: %d %s", code, text)
	}
}

func TestStackServicesMayExchangePorts(t *testing.T) {
	h := newHarness(t, clusterObject(), ingressObject())
	spec := func(a, b uint32) (s stackspec.Spec) {
		for name, port := range map[string]uint32{"app_a": a, "app_b": b} {
			w := webSpec(name, 1)
			w.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 80, PublishedPort: port}}}
			s.Services = append(s.Services, stackspec.Service{ServiceSpec: w})
		}
		return s
	}
	h.deploy("app", stackspec.Deploy{Spec: spec(80, 81)})
	h.deploy("app", stackspec.Deploy{Spec: spec(81, 80)})
	if port := h.service("app_a").Endpoint.Ports[0].PublishedPort; port != 81 {
		t.Errorf("app_a publishes %d, want 81", port)
	}
}

func ingressObject() state.Object {
	n, err := allocator.FirstIngress(clusterObject())
	if err != nil {
		panic(err)
	}
	return n
}

// The same deploy again is another try where the last one came to nothing.
func TestStackThatFailedIsTriedAgain(t *testing.T) {
	h := newHarness(t, clusterObject())
	h.deploy("app", stackspec.Deploy{Spec: appSpec("one")})
	db := *h.service("app_db")
	db.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStatePaused, Message: "no such image"}
	failed := *h.store.View().Stack("app")
	failed.Phase = stackspec.Failed
	h.store.Put(&db, &failed)
	got := h.deploy("app", stackspec.Deploy{Spec: appSpec("one"), Atomic: true})
	if a := actions(got); a["service app_db"] != stackspec.Update || a["service app_web"] != stackspec.Keep || h.service("app_db").UpdateStatus != nil {
		t.Errorf("actions %v, update status %v", a, h.service("app_db").UpdateStatus)
	}

	back := *h.store.View().Stack("app")
	back.Phase, back.Message = stackspec.RolledBack, "why"
	h.store.Put(&back)
	if got := h.deploy("app", stackspec.Deploy{Spec: appSpec("one"), Atomic: true}); got.Changed {
		t.Errorf("actions %v", actions(got))
	}
	if s := h.store.View().Stack("app"); s.Phase != stackspec.Deploying || s.Revision != back.Revision || s.Message != "" {
		t.Errorf("the stack is not followed again: %+v", s)
	}
}

// A value that a revision needs and that somebody has removed does not come back
// as an empty one.
func TestStackDoesNotGoBackToAValueThatIsGone(t *testing.T) {
	h := newHarness(t, clusterObject())
	h.deploy("app", stackspec.Deploy{Spec: appSpec("one")})
	h.deploy("app", stackspec.Deploy{Spec: stackspec.Spec{Services: []stackspec.Service{{ServiceSpec: webSpec("app_db", 1)}}}, Prune: true})
	if code, text := h.call("DELETE", "/secrets/app_password", nil); code != http.StatusNoContent {
		t.Fatal(code, text)
	}
	h.refused("rollback", "POST", "/shoal/v1/stacks/app/rollback", nil, nil, 400, "secret app_password: the version used by revision 1 has been removed")
}
