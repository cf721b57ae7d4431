package api_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/autoscale"
	routing "shoal/api/ingress"
	"shoal/api/jobspec"
	"shoal/api/netpolicy"
	"shoal/api/rollout"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func scalingPolicy(t *testing.T, text string) *autoscale.Policy {
	t.Helper()
	policy, err := autoscale.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return policy
}

func (h *harness) mustPost(path string, body any) {
	h.Helper()
	if status, text := h.call("POST", path, body); status >= http.StatusMultipleChoices {
		h.Fatalf("POST %s: %d %s", path, status, text)
	}
}

// newAdmissionHarness has a network, a secret, a claim with failover, and a service that publishes port 80,
// has a route and depends on shop_web.
func newAdmissionHarness(t *testing.T) *harness {
	cluster := &state.Cluster{FeatureLevel: state.Level, Routing: routing.Settings{HTTPPort: 8080}}
	claim := &state.VolumeClaim{ID: "claim", Spec: volumespec.Claim{Name: "data", Access: volumespec.SingleWriter, Failover: &volumespec.Failover{}}}
	h := newHarness(t, cluster, claim, statetest.Secret("s1", "token", 0))
	for name, subnet := range map[string]string{"ingress": "10.8.0.0/24", "back": "10.9.0.0/24"} {
		ipam := &network.IPAM{Config: []network.IPAMConfig{{Subnet: subnet}}}
		options := network.CreateOptions{Driver: "overlay", Ingress: name == "ingress", IPAM: ipam}
		h.mustPost("/networks/create", network.CreateRequest{Name: name, CreateOptions: options})
	}
	other := api.ServiceSpec{
		ServiceSpec: webSpec("other", 1),
		Routes:      []routing.Route{{Host: "taken.test", Port: 80}},
		DependsOn:   []api.Dependency{{Service: "shop_web"}},
	}
	other.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 80, PublishedPort: 80}}}
	h.mustPost("/services/create", other)
	return h
}

// writePath prepares the cluster with a valid spec, and returns the request that writes next.
type writePath func(h *harness, valid, next api.ServiceSpec) (path string, body any)

func stackOf(services ...api.ServiceSpec) stackspec.Deploy {
	return stackspec.Deploy{Spec: stackspec.Spec{Services: services}}
}

func writePaths() map[string]writePath {
	const stack, release = "/shoal/v1/stacks/shop", "/shoal/v1/releases/shop"
	update := func(h *harness, valid, next api.ServiceSpec) (string, any) {
		h.mustPost("/services/create", valid)
		return fmt.Sprintf("/services/shop_web/update?version=%d", h.service("shop_web").Version.Index), next
	}
	return map[string]writePath{
		"create":              func(_ *harness, _, next api.ServiceSpec) (string, any) { return "/services/create", next },
		"docker stack deploy": update,
		"update": func(h *harness, valid, next api.ServiceSpec) (string, any) {
			next.TaskTemplate.Runtime = swarm.RuntimeContainer
			return update(h, valid, next)
		},
		"update under autoscaling": func(h *harness, valid, next api.ServiceSpec) (string, any) {
			if valid.Mode.Replicated != nil {
				valid.Autoscale = scalingPolicy(h.T, "min=1,max=3,cpu=70%")
			}
			next.TaskTemplate.Runtime = swarm.RuntimeContainer
			return update(h, valid, next)
		},
		"new stack": func(_ *harness, _, next api.ServiceSpec) (string, any) { return stack, stackOf(next) },
		"stack plan": func(_ *harness, _, next api.ServiceSpec) (string, any) {
			return stack, stackspec.Deploy{Spec: stackOf(next).Spec, Plan: true}
		},
		"redeploy": func(h *harness, valid, next api.ServiceSpec) (string, any) {
			h.mustPost(stack, stackOf(valid))
			return stack, stackOf(next)
		},
		"release": func(_ *harness, _, next api.ServiceSpec) (string, any) {
			return release, appspec.Deploy{Install: true, Revision: 1, Content: appspec.Content{Spec: stackOf(next).Spec}}
		},
		"hook": func(_ *harness, _, next api.ServiceSpec) (string, any) {
			hook := appspec.Hook{Events: []appspec.Event{appspec.PreInstall}, Service: next}
			return release, appspec.Deploy{Install: true, Revision: 1, Content: appspec.Content{Hooks: []appspec.Hook{hook}}}
		},
	}
}

func TestEveryWritePathAppliesEveryRule(t *testing.T) {
	const replicated, job = 1, 2
	const both = replicated | job
	policy := scalingPolicy(t, "min=1,max=3,cpu=70%")
	for _, c := range []struct {
		modes       int
		field, want string // want is empty for a valid spec
		change      func(*api.ServiceSpec)
	}{
		{both, "", "", func(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "web:2" }},
		{both, "TaskTemplate.ContainerSpec.Dir", "absolute path", func(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Dir = "x" }},
		{both, "Run.ShmSize", "SHM size", func(s *api.ServiceSpec) { s.Run = &runspec.Spec{ShmSize: -1} }},
		{both, "Endpoints", "invalid Endpoints", func(s *api.ServiceSpec) { s.Endpoints = []api.Endpoint{{Name: "_"}} }},
		{both, "NetworkPolicy.Egress.Allow[0]", "write each label", func(s *api.ServiceSpec) {
			s.NetworkPolicy = &netpolicy.Policy{Egress: netpolicy.Rules{Restricted: true, Allow: []netpolicy.Rule{{Labels: []string{"a==b"}}}}}
		}},
		{both, "Traffic", "use prefer-node, prefer-zone or local", func(s *api.ServiceSpec) { s.Traffic = new(api.TrafficPolicy("near")) }},
		{replicated, "Traffic", "clients choose the task", func(s *api.ServiceSpec) {
			s.Traffic = new(api.TrafficPreferNode)
			s.EndpointSpec = &swarm.EndpointSpec{Mode: swarm.ResolutionModeDNSRR}
		}},
		{replicated, "Traffic", "a canary needs its share", func(s *api.ServiceSpec) {
			s.Traffic = new(api.TrafficPreferZone)
			s.Labels = map[string]string{rollout.CanaryLabel: "10%"}
		}},
		{replicated, "Traffic", "after scaling to zero", func(s *api.ServiceSpec) {
			s.Traffic = new(api.TrafficLocal)
			s.Autoscale = scalingPolicy(t, "min=0,max=1,idle=1m")
		}},
		{both, "Scheduling.ReplaceAfter", "use 8s to 24h", func(s *api.ServiceSpec) { s.Scheduling = &schedspec.Policy{ReplaceAfter: 7e9} }},
		{both, "Rebalance", "invalid Rebalance", func(s *api.ServiceSpec) { s.Rebalance = new("often") }},
		{both, "TaskTemplate.Networks", "ingress network", func(s *api.ServiceSpec) { s.TaskTemplate.Networks[0].Target = "ingress" }},
		{both, "TaskTemplate.Networks", "network absent", func(s *api.ServiceSpec) { s.TaskTemplate.Networks[0].Target = "absent" }},
		{both, "EndpointSpec.Ports[80/tcp]", "already in use", func(s *api.ServiceSpec) {
			s.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 80, PublishedPort: 80}}}
		}},
		{both, "TaskTemplate.ContainerSpec.Secrets", "absent", func(s *api.ServiceSpec) {
			file := &swarm.SecretReferenceFileTarget{Name: "key"}
			s.TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretID: "id", SecretName: "absent", File: file}}
		}},
		{replicated, "Run.Addresses", "autoscales to 3", func(s *api.ServiceSpec) {
			s.Autoscale = policy
			s.Run = &runspec.Spec{Addresses: []runspec.Address{{Network: "back", IP: netip.MustParseAddr("10.9.0.50")}}}
		}},
		{job, "Autoscale", "cannot be autoscaled", func(s *api.ServiceSpec) { s.Autoscale = policy }},
		{both, "Labels", "invalid label " + autoscale.Label, func(s *api.ServiceSpec) { s.Labels = map[string]string{autoscale.Label: "x"} }},
		{both, "Labels", "invalid label " + jobspec.Label, func(s *api.ServiceSpec) { s.Labels = map[string]string{jobspec.Label: "x"} }},
		{both, "DependsOn", "dependency cycle", func(s *api.ServiceSpec) { s.DependsOn = []api.Dependency{{Service: "other"}} }},
		{both, "Scheduling.Partition", "stable identities", func(s *api.ServiceSpec) { s.Scheduling = &schedspec.Policy{Partition: 2} }},
		{replicated, "Routes", "service other has it already", takeRoute},
		{replicated, "Labels", "invalid route taken.test", func(s *api.ServiceSpec) { s.Labels = map[string]string{"shoal.route": "taken.test:80"} }},
		{job, "Routes", "a job receives no requests", takeRoute},
		{both, "EndpointSpec.Ports", "in use by the ingress proxy", publishProxyPort},
		{both, "Labels", "invalid label " + rollout.CanaryLabel, func(s *api.ServiceSpec) { s.Labels = map[string]string{rollout.CanaryLabel: "x"} }},
		{replicated, "Strategy.BlueGreen", "no route to copy", previewWithoutRoute},
		{both, "TaskTemplate.ContainerSpec.Mounts", "cannot follow volume data", func(s *api.ServiceSpec) {
			s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{
				{Type: mount.TypeVolume, Source: "data", Target: "/data"}, {Type: mount.TypeVolume, Source: "wal", Target: "/wal"},
			}
		}},
	} {
		for name, prepare := range writePaths() {
			for _, mode := range []int{replicated, job} {
				if c.modes&mode == 0 || name == "hook" && mode != job {
					continue
				}
				t.Run(c.want+"/"+name, func(t *testing.T) {
					h, next := newAdmissionHarness(t), admissibleSpec(mode == job)
					c.change(&next)
					path, body := prepare(h, admissibleSpec(mode == job), next)
					if c.want == "" {
						h.mustPost(path, body)
					} else {
						h.mustRefuse(path, body, c.field, c.want)
					}
				})
			}
		}
	}
}

func takeRoute(s *api.ServiceSpec) { s.Routes = []routing.Route{{Host: "taken.test", Port: 80}} }

func publishProxyPort(s *api.ServiceSpec) {
	port := swarm.PortConfig{Protocol: swarm.PortConfigProtocolTCP, PublishMode: swarm.PortConfigPublishModeIngress, TargetPort: 80, PublishedPort: 443}
	s.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{port}}
}

func previewWithoutRoute(s *api.ServiceSpec) {
	s.Strategy = &rollout.Strategy{BlueGreen: &rollout.BlueGreen{Preview: "next.test"}}
}

// These paths take no spec, so they meet a rule only when a stored one has become invalid.
func TestSecretSetAndUndoUpdateApplyTheRules(t *testing.T) {
	for _, c := range []struct {
		want        string
		undoReports bool
		change      func(*api.ServiceSpec)
	}{
		{"service other has it already", true, takeRoute},
		{"network absent", true, func(s *api.ServiceSpec) { s.TaskTemplate.Networks[0].Target = "absent" }},
		{"in use by the ingress proxy", false, publishProxyPort},
		{"no route to copy", false, previewWithoutRoute},
	} {
		t.Run(c.want, func(t *testing.T) {
			h := newAdmissionHarness(t)
			spec := admissibleSpec(false)
			file := &swarm.SecretReferenceFileTarget{Name: "token"}
			spec.TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretID: "s1", SecretName: "token", File: file}}
			h.mustPost("/services/create", spec)
			c.change(&spec)
			s := *h.store.View().ServiceByName("shop_web")
			s.Spec = spec.ServiceSpec
			s.PreviousSpec = &spec.ServiceSpec
			s.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStateRollbackStarted}
			s.ActiveRoutes = spec.Routes
			s.SetSettings(spec.Settings)
			h.store.Put(&s)

			before := h.hash()
			_, text := h.call("POST", "/shoal/v1/secrets/token/set", struct{ Data []byte }{[]byte("new")})
			if !strings.Contains(text, c.want) || !strings.Contains(text, "shop_web") || h.hash() != before {
				t.Errorf("secret set: %s", text)
			}

			h.store.Apply(control.Rollbacks{}.UndoUpdate(h.store.View(), s)...)
			got := h.service("shop_web")
			if got.PreviousSpec != nil || strings.Contains(got.UpdateStatus.Message, c.want) != c.undoReports {
				t.Errorf("the rollback left %+v", got.UpdateStatus)
			}
		})
	}
}

func admissibleSpec(job bool) api.ServiceSpec {
	spec := api.ServiceSpec{ServiceSpec: webSpec("shop_web", 1)}
	spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "back"}}
	if job {
		spec.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{}}
	}
	return spec
}

func (h *harness) mustRefuse(path string, body any, field, want string) {
	h.Helper()
	before := h.hash()
	status, text := h.call("POST", path, body)
	if status < http.StatusBadRequest || !strings.Contains(text, want) || h.hash() != before {
		h.Fatalf("got %d %s, want an error with %q and no change", status, text, want)
	}
	causes := apierr.Causes(httperr.Parse(status, []byte(text)))
	if !strings.HasPrefix(path, "/shoal/") {
		if len(causes) > 0 {
			h.Errorf("one of Docker's routes responded with %s", text)
		}
	} else if len(causes) != 1 || causes[0].Name != "shop_web" || causes[0].Field != field {
		h.Errorf("got %s, want one cause with the field %s", text, field)
	}
}

func TestDeployCanReverseADependency(t *testing.T) {
	h := newAdmissionHarness(t)
	for _, names := range [][2]string{{"shop_b", "shop_a"}, {"shop_a", "shop_b"}, {"shop_b", "shop_a"}} {
		dependent := api.ServiceSpec{
			ServiceSpec: webSpec(names[0], 1),
			DependsOn:   []api.Dependency{{Service: names[1]}},
		}
		h.mustPost("/shoal/v1/stacks/shop", stackOf(dependent, api.ServiceSpec{ServiceSpec: webSpec(names[1], 1)}))
		if len(h.service(names[0]).DependsOn) != 1 || len(h.service(names[1]).DependsOn) != 0 {
			t.Errorf("%s is not the only service with a dependency", names[0])
		}
	}
}

func TestRollbackRequestCannotCarryInvalidSettings(t *testing.T) {
	h, spec := newAdmissionHarness(t), admissibleSpec(false)
	spec.TaskTemplate.ContainerSpec.Image = "web:2"
	h.mustPost(writePaths()["update"](h, admissibleSpec(false), spec))
	spec.DependsOn = []api.Dependency{{Service: "other"}}
	path := fmt.Sprintf("/services/shop_web/update?rollback=previous&version=%d", h.service("shop_web").Version.Index)
	h.mustRefuse(path, spec, "", "dependency cycle")
}
