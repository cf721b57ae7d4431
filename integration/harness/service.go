package harness

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"

	types "shoal/api"
	"shoal/api/stackspec"
	"shoal/integration/lab"
)

// InspectSwarm asks for the cluster's network of a name, not the engine's half.
var InspectSwarm = network.InspectOptions{Scope: "swarm"}

// Spec is that of a replicated service.
func Spec(name string, replicas uint64, command ...string) swarm.ServiceSpec {
	return swarm.ServiceSpec{
		Name:         name,
		TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: Image, Command: command}},
		Mode:         swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: &replicas}},
	}
}

// WebSpec is the sample site on a network, published at 8080, with a health
// check, and with echoes on ports 9000/udp and 7000/tcp.
func WebSpec(t testing.TB, s *Site, name string, replicas uint64, network string) swarm.ServiceSpec {
	t.Helper()
	n, err := s.API[s.Host(1)].NetworkInspect(t.Context(), network, InspectSwarm)
	Must(t, err)
	web := Spec(name, replicas, "/bin/web", "serve")
	web.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: n.ID}}
	web.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{Protocol: "tcp", TargetPort: 8080, PublishedPort: 8080}}}
	web.TaskTemplate.ContainerSpec.Env = []string{"UDP_ADDR=:9000", "ECHO_ADDR=:7000"}
	web.TaskTemplate.ContainerSpec.Healthcheck = &container.HealthConfig{
		Test: []string{"CMD", "/bin/web", "check", "http://127.0.0.1:8080/healthz"}, Interval: time.Second, Timeout: time.Minute, Retries: 20,
	}
	return web
}

// Pinned is a service with one task, on one host, that is restarted at once and
// depends on others.
func Pinned(name, host string, on ...types.Dependency) stackspec.Service {
	s := Spec(name, 1)
	s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==" + host}}
	s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Delay: new(time.Duration)}
	return stackspec.Service{ServiceSpec: s, DependsOn: on}
}

// Create creates a service and returns its ID.
func Create(t testing.TB, api *client.Client, s swarm.ServiceSpec) string {
	t.Helper()
	r, err := api.ServiceCreate(t.Context(), s, swarm.ServiceCreateOptions{})
	if err != nil {
		t.Fatalf("create service %s: %v", s.Name, err)
	}
	return r.ID
}

// Post sends body as JSON to a path of the API.
func Post(t testing.TB, api *client.Client, path string, body any) {
	t.Helper()
	raw, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://shoal"+path, bytes.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := api.HTTPClient().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode/100 != 2 {
		t.Fatalf("POST %s: %d %s", path, resp.StatusCode, text)
	}
}

// CreateService creates a service of the sample image through h1, without waiting for its tasks.
func (s *Site) CreateService(t testing.TB, name, flags string) {
	t.Helper()
	Shoal(t, s.Host(1), strings.Fields(fmt.Sprintf("service create -d --no-resolve-image --name %s %s %s", name, flags, Image))...)
}

// RunService runs one task on h and returns its namespace.
func (s *Site) RunService(t testing.TB, h *lab.Host, name, flags string) Namespace {
	t.Helper()
	s.CreateService(t, name, flags+" --constraint node.hostname=="+h.Name)
	s.Converged(t, s.Host(1), name, 1)
	return s.TaskNamespace(t, h, name)
}

// Update changes a service.
func Update(t testing.TB, api *client.Client, name string, change func(*swarm.ServiceSpec)) {
	t.Helper()
	s, _, err := api.ServiceInspectWithRaw(t.Context(), name, swarm.ServiceInspectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	change(&s.Spec)
	if _, err := api.ServiceUpdate(t.Context(), s.ID, s.Version, s.Spec, swarm.ServiceUpdateOptions{}); err != nil {
		t.Fatalf("update service %s: %v", name, err)
	}
}

// Scale sets the replicas of a service.
func Scale(t testing.TB, api *client.Client, name string, replicas uint64) {
	t.Helper()
	Update(t, api, name, func(s *swarm.ServiceSpec) { s.Mode.Replicated.Replicas = &replicas })
}

// Sleepy is the flag for a service that scales to zero as soon as it may.
const Sleepy = "--label shoal.autoscale=min=0,max=3,idle=10s "

// DesiredReplicas returns the replicas in a service's spec.
func (s *Site) DesiredReplicas(t testing.TB, service string) uint64 {
	t.Helper()
	svc, _, err := s.API[s.Host(1)].ServiceInspectWithRaw(t.Context(), service, swarm.ServiceInspectOptions{})
	Must(t, err)
	return *svc.Spec.Mode.Replicated.Replicas
}

// AwaitSleep waits until services have scaled to zero and have no containers.
func (s *Site) AwaitSleep(t testing.TB, services ...string) {
	t.Helper()
	for _, service := range services {
		WaitFor(t, service+" to sleep", func() (string, bool) {
			ids, err := s.Running(t, service, s.Hosts()...)
			return fmt.Sprint(ids, err), err == nil && len(ids) == 0 && s.DesiredReplicas(t, service) == 0
		})
	}
}

// VIP is the address of a service on a network.
func (s *Site) VIP(t testing.TB, service, network string) string {
	t.Helper()
	api := s.API[s.Host(1)]
	n, err := api.NetworkInspect(t.Context(), network, InspectSwarm)
	Must(t, err)
	svc, _, err := api.ServiceInspectWithRaw(t.Context(), service, swarm.ServiceInspectOptions{})
	Must(t, err)
	for _, v := range svc.Endpoint.VirtualIPs {
		if v.NetworkID == n.ID {
			address, _, _ := strings.Cut(v.Addr, "/")
			return address
		}
	}
	t.Fatalf("%s has no address on %s: %v", service, network, svc.Endpoint)
	return ""
}
