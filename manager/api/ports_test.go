package api_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

func BenchmarkTenThousandPorts(b *testing.B) {
	spec := func(first, dynamic uint32) swarm.ServiceSpec {
		s := webSpec("app_rtp", 1)
		s.EndpointSpec = &swarm.EndpointSpec{}
		for i := range uint32(10000) {
			p := swarm.PortConfig{Protocol: "udp", TargetPort: first + i}
			if i >= dynamic {
				p.PublishedPort = p.TargetPort
			}
			s.EndpointSpec.Ports = append(s.EndpointSpec.Ports, p)
		}
		return s
	}
	stack := func(first uint32) stackspec.Deploy {
		return stackspec.Deploy{Spec: stackspec.Spec{Services: []stackspec.Service{{ServiceSpec: spec(first, 0)}}}}
	}
	b.Run("create", func(b *testing.B) { benchmarkPosts(b, "/services/create", spec(10000, 0)) })
	b.Run("dynamic", func(b *testing.B) { benchmarkPosts(b, "/services/create", spec(10000, 2700)) })
	b.Run("deploy-twice", func(b *testing.B) { benchmarkPosts(b, "/shoal/v1/stacks/app", stack(10000), stack(15000)) })
}

// benchmarkPosts measures a sequence of requests to a new cluster.
func benchmarkPosts[T any](b *testing.B, path string, bodies ...T) {
	b.Helper()
	for b.Loop() {
		h := newHarness(b, clusterObject(), ingressObject())
		for _, body := range bodies {
			text, err := marshal(body)
			if err != nil {
				b.Fatal(err)
			}
			w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(b.Context(), http.MethodPost, path, bytes.NewReader(text))
			r.Header.Set("Content-Type", "application/json")
			if h.server.Config.Handler.ServeHTTP(w, r); w.Code > http.StatusCreated {
				b.Fatal(w.Body)
			}
		}
	}
}
