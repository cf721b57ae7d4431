package validate

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
)

func wantRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
}

func TestProbeValidation(t *testing.T) {
	tcp := &runspec.TCPProbe{Port: 80}
	for want, p := range map[string]runspec.Probe{
		"":                         {HTTP: &runspec.HTTPProbe{Port: 80, Path: "healthz?a=b", Headers: []runspec.Header{{Name: "Host", Value: "x"}}}},
		"Liveness: set exactly":    {},
		"set exactly one":          {TCP: tcp, Exec: []string{"true"}},
		"Liveness.TCP.Port":        {TCP: &runspec.TCPProbe{}},
		"Liveness.GRPC.Port":       {GRPC: &runspec.GRPCProbe{}},
		"Liveness.HTTP.Port":       {HTTP: &runspec.HTTPProbe{}},
		"Liveness.HTTP.Path":       {HTTP: &runspec.HTTPProbe{Port: 80, Path: "http://other/"}},
		"Liveness.HTTP.Headers[0]": {HTTP: &runspec.HTTPProbe{Port: 80, Headers: []runspec.Header{{Name: "A", Value: "1\r\nB: 2"}}}},
		"Liveness.Exec":            {Exec: []string{""}},
		"Liveness.Period":          {TCP: tcp, Period: 10},
		"Liveness.Timeout":         {TCP: tcp, Timeout: -time.Second},
		"Liveness.InitialDelay":    {TCP: tcp, InitialDelay: 25 * time.Hour},
		"FailureThreshold -1":      {TCP: tcp, FailureThreshold: -1},
		"SuccessThreshold 2":       {TCP: tcp, SuccessThreshold: 2},
	} {
		features := runspec.Features{Probes: &runspec.Probes{Liveness: &p}}
		wantRefusal(t, validateProbes(&runspec.Spec{Features: features}), want)
		wantRefusal(t, validateProbes(&runspec.Spec{Sidecars: []runspec.Container{{Features: features}}}), want)
		wantRefusal(t, validateProbes(&runspec.Spec{InitContainers: []runspec.Container{{Features: features}}}), "InitContainers[0].Probes")
	}
}

func TestNamedEndpointValidation(t *testing.T) {
	type ports = []api.EndpointPort
	web := api.Endpoint{Name: "web", Ports: ports{{Name: "http", Port: 80, TargetPort: 8080}}}
	for want, endpoints := range map[string][]api.Endpoint{
		"": {
			web,
			{Name: "same", Ports: web.Ports},
			{Name: "udp", Ports: ports{{Protocol: "udp", Port: 80}}},
			{Name: "peers", Headless: true, Ports: ports{{Port: 80}}},
		},
		"Endpoints[0].Name":        {{Name: "Web_1"}},
		"Endpoints[0].Namespace":   {{Name: "web", Namespace: "a.b"}},
		"declared twice":           {web, web},
		"Ports[0].Port":            {{Name: "web", Ports: ports{{}}}},
		"Ports[0].Protocol":        {{Name: "web", Ports: ports{{Port: 1, Protocol: "sctp"}}}},
		"Ports[0].Name":            {{Name: "web", Ports: ports{{Port: 1, Name: "_a"}}}},
		"two tcp ports are named":  {{Name: "web", Ports: ports{{Port: 1, Name: "a"}, {Port: 2, Name: "a", Protocol: "tcp"}}}},
		"forwards port 80/tcp to ": {web, {Name: "admin", Ports: ports{{Protocol: "tcp", Port: 80}}}},
		"at most 64":               make([]api.Endpoint, 65),
		"at most 512 ports":        {{Name: "web", Ports: make(ports, 513)}},
	} {
		wantRefusal(t, validateNamedEndpoints(endpoints), want)
	}
}

func TestEndpointWarnings(t *testing.T) {
	spec := &api.ServiceSpec{Endpoints: []api.Endpoint{{Name: "web", Ports: []api.EndpointPort{{Port: 80, TargetPort: 8080}}}}}
	spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "front"}}
	if got := EndpointWarnings(spec); len(got) > 0 {
		t.Errorf("warnings %q, want none", got)
	}
	spec.TaskTemplate.Networks, spec.EndpointSpec = nil, &swarm.EndpointSpec{Mode: swarm.ResolutionModeDNSRR}
	got := strings.Join(EndpointWarnings(spec), "\n")
	for _, want := range []string{"without an overlay network", "dnsrr has no virtual IP"} {
		if !strings.Contains(got, want) {
			t.Errorf("warnings %q lack %q", got, want)
		}
	}
}
