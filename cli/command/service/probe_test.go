package service

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/api/runspec"
)

func TestProbeFlag(t *testing.T) {
	for text, want := range map[string]*runspec.Probe{
		`https=443,"path=/a,b",header=Host: x,initial-delay=1s,period=2s,timeout=3s,success-threshold=4,failure-threshold=5`: {
			HTTP:         &runspec.HTTPProbe{Port: 443, TLS: true, Path: "/a,b", Headers: []runspec.Header{{Name: "Host", Value: "x"}}},
			InitialDelay: time.Second, Period: 2 * time.Second, Timeout: 3 * time.Second, SuccessThreshold: 4, FailureThreshold: 5,
		},
		"tcp=80":                       {TCP: &runspec.TCPProbe{Port: 80}},
		"grpc=90,service=shop":         {GRPC: &runspec.GRPCProbe{Port: 90, Service: "shop"}},
		"exec=pg_isready -q":           {Exec: []string{"pg_isready", "-q"}},
		"none":                         nil,
		"exec=sh -c 'test -f /x'":      {Exec: []string{"sh", "-c", "test -f /x"}},
		`exec=sh -c "a, b",period=2s`:  {Exec: []string{"sh", "-c", "a, b"}, Period: 2 * time.Second},
		`exec=grep it's\. (,period=2s`: {Exec: []string{"grep", `it's\.`, "("}, Period: 2 * time.Second},
	} {
		spec, err := updated(api.Settings{}, "startup-probe", text)
		if err != nil {
			t.Fatal(err)
		}
		if got := spec.Run.Probes; (got == nil) != (want == nil) || got != nil && !cmp.Equal(got.Startup, want) {
			t.Errorf("%s: probes (-want +got):\n%s", text, cmp.Diff(&runspec.Probes{Startup: want}, got))
		}
	}
	for _, text := range []string{"", "\n", "udp=53", "http", "http=0", "tcp=65536", "exec=", "tcp=80,path=/", "http=80,period=1", "http=80,header=x", "http=80,failure-threshold=0"} {
		if _, err := updated(api.Settings{}, "startup-probe", text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestEndpointFlags(t *testing.T) {
	old := []api.Endpoint{{Name: "kept"}, {Name: "gone"}, {Name: "db"}}
	got, err := updated(api.Settings{Endpoints: old},
		"endpoint-rm", "gone", "endpoint-add", "db,port=sql:80:8080,port=53/udp,namespace=prod,headless,publish-not-ready")
	want := []api.Endpoint{{Name: "db", Namespace: "prod", Headless: true, PublishNotReady: true, Ports: []api.EndpointPort{
		{Name: "sql", Port: 80, TargetPort: 8080}, {Protocol: "udp", Port: 53},
	}}, {Name: "kept"}}
	if diff := cmp.Diff(want, got.Endpoints); diff != "" || err != nil {
		t.Errorf("error %v, endpoints (-want +got):\n%s", err, diff)
	}
	if got, _ := updated(api.Settings{Endpoints: old[:1]}, "endpoint-rm", "kept"); got.Endpoints == nil || len(got.Endpoints) > 0 {
		t.Errorf("removing the last endpoint gives %#v, want an empty list", got)
	}
	for _, text := range []string{"", "db,port=", "db,port=80:", "db,port=a:b", "db,port=1:2:3", "db,headless=maybe"} {
		if _, err := updated(api.Settings{}, "endpoint-add", text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
