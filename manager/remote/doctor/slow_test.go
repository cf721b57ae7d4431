package doctor

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"shoal/overlay/check"
	"shoal/raftstore/state/statetest"
)

// slowNodes delays each request by the time for its path.
type slowNodes struct {
	nodes  http.RoundTripper
	delays map[string]time.Duration
}

func (s slowNodes) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(s.delays[r.URL.Path]):
		return s.nodes.RoundTrip(r)
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

func TestSlowNodeIsNotUnreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const addr = "192.0.2.1:2377"
		transport := slowNodes{
			nodes: &nodesAt{
				asked:   map[string]check.Request{},
				answers: map[string]func(check.Request) (int, any){addr: well("a")},
			},
			delays: map[string]time.Duration{check.ProbePath: 2 * probeTimeout, check.Path: 2 * patience},
		}
		d, err := Examine(t.Context(), statetest.View(cluster(), node("a", addr, "")), &http.Client{Transport: transport})
		if err != nil {
			t.Fatal(err)
		}
		if !d.Nodes[0].Reached || d.Bad() {
			t.Errorf("want a report with warnings only, got %+v", d)
		}
	})
}
