package network

import (
	"context"
	"fmt"
	"net/netip"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
)

// lanEngine has these subnets in each network.
type lanEngine struct {
	Engine
	subnets []engine.Subnet
}

func (e lanEngine) InspectNetwork(context.Context, string) (*engine.Network, error) {
	return &engine.Network{LANSubnets: e.subnets}, nil
}

func TestLocalAddressesComeFromTheLeader(t *testing.T) {
	lan := []engine.Subnet{{Prefix: prefix("192.0.2.0/24")}}
	for name, c := range map[string]struct {
		state    taskstate.State
		subnets  []engine.Subnet
		response []netip.Prefix
		err      error
		want     string
	}{
		"a new task":                 {state: taskstate.Preparing, subnets: lan, response: []netip.Prefix{prefix("192.0.2.9/24")}, want: "[192.0.2.9/24] <nil>"},
		"no leader":                  {state: taskstate.Preparing, subnets: lan, err: errdefs.ErrUnavailable, want: "[] unavailable"},
		"an earlier leader":          {state: taskstate.Preparing, subnets: lan, want: "[] <nil>"},
		"a restart without a leader": {state: taskstate.Running, subnets: lan, err: errdefs.ErrUnavailable, want: "[] <nil>"},
		"no LAN":                     {state: taskstate.Preparing, err: errdefs.ErrUnavailable, want: "[] <nil>"},
	} {
		request := func(context.Context, assignment.AddressRequest) ([]netip.Prefix, error) { return c.response, c.err }
		n := &Network{cfg: Config{Engine: lanEngine{subnets: c.subnets}, RequestAddresses: request}}
		task := assignment.Task{Status: taskstate.Status{State: c.state}}
		on := assignment.TaskNetwork{Local: &assignment.LocalNetwork{ConfigFrom: "config"}}
		if got := fmt.Sprint(n.localAddrs(t.Context(), task, on, "id")); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
