package doctor

import (
	"context"
	"net/http"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/overlay/check"
	"shoal/raftstore/state"
)

// probeTimeout is how long a node may take to start, use or remove its probe
// container.
const probeTimeout = 20 * time.Second

// startProbes starts a probe container on every ready node, and returns the
// function that removes them.
func startProbes(ctx context.Context, v *state.View, client *http.Client, asked []check.Asked) (stop func()) {
	var start check.ProbeRequest
	for n := range v.Networks() {
		start.Encrypted = start.Encrypted || n.Encrypted
	}
	send := func(a *check.Asked, r check.ProbeRequest) (check.ProbeResponse, error) {
		// A cancelled request would leave a container behind.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
		defer cancel()
		return post[check.ProbeResponse](ctx, client, a.Addr, check.ProbePath, r)
	}
	forEach(ctx, asked, func(a *check.Asked) {
		if v.Node(a.NodeID).Status.State == swarm.NodeStateReady {
			answer, err := send(a, start)
			a.Probe, a.ProbeErr = answer.Addr, err
		}
	})
	return func() {
		forEach(ctx, asked, func(a *check.Asked) {
			if a.Probe.IsValid() {
				_, _ = send(a, check.ProbeRequest{Stop: true}) // otherwise it expires
			}
		})
	}
}
