package api_test

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestBadStacksAreRefused(t *testing.T) {
	h := newHarness(t, clusterObject(), statetest.Node("n1"), overlayOf("otherid", "other", "10.200.0.0/24"), statetest.Secret("sec", "alone", 1))
	h.deploy("app", stackspec.Deploy{Spec: appSpec("one")})
	onIt := statetest.Task("t1", h.service("app_db").ID, 1, "n1")
	onIt.Networks = []state.TaskNetwork{{NetworkID: h.store.View().NetworkByName("app_default").ID}}
	h.store.Put(onIt)
	before := h.hash()
	with := func(change func(*stackspec.Spec)) stackspec.Deploy {
		s := appSpec("one")
		change(&s)
		return stackspec.Deploy{Spec: s}
	}
	web := func(change func(*stackspec.Service)) stackspec.Deploy {
		return with(func(s *stackspec.Spec) { change(&s.Services[0]) })
	}
	two := with(func(s *stackspec.Spec) { s.Networks[0].Driver, s.Secrets[0].Data = "weave", nil })
	const path = "/shoal/v1/stacks/app"
	for _, c := range []struct {
		name, method, path string
		body               any
		status             int
		message            string
	}{
		{"name", "POST", "/shoal/v1/stacks/a.b", with(func(*stackspec.Spec) {}), 400, `invalid stack name "a.b": use up to 63 letters`},
		{"unknown field", "POST", path, `{"Speck":{}}`, 400, `unknown field "Speck"`},
		{"timeout", "POST", path, stackspec.Deploy{Timeout: -time.Second}, 400, "invalid Timeout: -1s"},
		{"too large", "POST", path, `{"Spec":"` + strings.Repeat("x", 9<<20) + `"}`, 400, "the stack is larger than 8388608 bytes, including base64-encoded secrets"},
		{"service", "POST", path, web(func(s *stackspec.Service) { s.Name = "a b" }), 400, "service a b: name must be valid as a DNS name component"},
		{"service twice", "POST", path, web(func(s *stackspec.Service) { s.Name = "app_db" }), 400, "service app_db: defined twice"},
		{"image", "POST", path, web(func(s *stackspec.Service) { s.TaskTemplate.ContainerSpec.Image = "" }), 400, "service app_web: "},
		{"credentials", "POST", path, web(func(s *stackspec.Service) { s.RegistryAuth = "%" }), 400, "service app_web: invalid RegistryAuth: expected base64url"},
		{"rebalance", "POST", path, web(func(s *stackspec.Service) { s.Rebalance = new("often") }), 400, `service app_web: invalid Rebalance: "often"`},
		{"condition", "POST", path, web(func(s *stackspec.Service) { s.DependsOn[0].Condition = "well" }), 400, `service app_web: invalid DependsOn[0].Condition: "well"`},
		{"cycle", "POST", path, with(func(s *stackspec.Spec) {
			s.Services[1].DependsOn = []api.Dependency{{Service: "app_web", Condition: api.Started}}
		}), 400, "service app_db: invalid DependsOn: dependency cycle: app_db -> app_web -> app_db"},
		{"two faults, the first", "POST", path, two, 400, "network app_default: Driver weave with scope swarm: not supported"},
		{"two faults, the second", "POST", path, two, 400, "secret app_password: secret data must be larger than 0"},
		{"another stack's label", "POST", path, web(func(s *stackspec.Service) { s.Labels = map[string]string{stackspec.Label: "b"} }), 400, `"b" does not match stack "app"`},
		{"missing network", "POST", path, web(func(s *stackspec.Service) {
			s.TaskTemplate.Networks = append(s.TaskTemplate.Networks, swarm.NetworkAttachmentConfig{Target: "front"})
		}), 400, `service app_web: requires network front, which does not exist: create it with "shoal network create front"`},
		{"missing secret", "POST", path, with(func(s *stackspec.Spec) {
			s.Secrets = nil
			s.Services[0].TaskTemplate.ContainerSpec.Secrets[0].SecretName = "gone"
		}), 400, "service app_web: requires secret gone, which does not exist"},
		{"network of nobody's", "POST", path, with(func(s *stackspec.Spec) { s.Networks[0].Name = "other" }), 409, "network other: already exists outside any stack: mark it as external"},
		{"secret of nobody's", "POST", path, with(func(s *stackspec.Spec) { s.Secrets[0].Name = "alone" }), 409, "secret alone: already exists outside any stack"},
		{"service of another stack", "POST", "/shoal/v1/stacks/b", stackspec.Deploy{Spec: stackspec.Spec{Services: []stackspec.Service{{ServiceSpec: webSpec("app_web", 1)}}}}, 409, "service app_web: already exists in stack app"},
		{"network in use", "POST", path, with(func(s *stackspec.Spec) { s.Networks[0].Attachable = true }), 400, "network app_default: Attachable cannot change while task app_db.1."},
		{"mode", "POST", path, web(func(s *stackspec.Service) { s.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}} }), 400, "service app_web: service mode cannot change from replicated to global"},
		{"ingress", "POST", path, with(func(s *stackspec.Spec) {
			s.Networks = append(s.Networks, network.CreateRequest{Name: "in", CreateOptions: network.CreateOptions{Ingress: true}})
		}), 400, "network in: Ingress: a stack cannot own the ingress network"},

		{"no such stack", "GET", "/shoal/v1/stacks/nope", nil, 404, "stack nope not found"},
		{"revisions of none", "GET", "/shoal/v1/stacks/nope/revisions", nil, 404, "stack nope not found"},
		{"removal of none", "DELETE", "/shoal/v1/stacks/nope", nil, 404, "stack nope not found"},
		{"rollback of none", "POST", "/shoal/v1/stacks/nope/rollback", nil, 404, "stack nope not found"},
		{"nothing to go back to", "POST", path + "/rollback", nil, 400, "stack app has no previous revision"},
		{"revision", "POST", path + "/rollback?to=x", nil, 400, `invalid to: "x": must be a revision number`},
		{"no such revision", "POST", path + "/rollback?to=7", nil, 404, "revision 7 of stack app not found"},
	} {
		h.refused(c.name, c.method, c.path, c.body, nil, c.status, c.message)
	}
	if h.hash() != before {
		t.Error("a refused request changed the state")
	}
}

// A network that nothing is on may be made anew.
func TestStackRecreatesANetworkThatNobodyIsOn(t *testing.T) {
	h := newHarness(t, clusterObject())
	h.deploy("app", stackspec.Deploy{Spec: appSpec("one")})
	old := h.store.View().NetworkByName("app_default").ID
	s := appSpec("one")
	s.Networks[0].Attachable = true
	got := actions(h.deploy("app", stackspec.Deploy{Spec: s}))
	n := h.store.View().NetworkByName("app_default")
	if got["network app_default"] != stackspec.Recreate || got["service app_web"] != stackspec.Recreate || n.ID == old || h.service("app_web").Spec.TaskTemplate.Networks[0].Target != n.ID {
		t.Errorf("actions %v, network %s", got, n.ID)
	}
}
