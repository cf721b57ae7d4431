package stack

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/assignment"
)

func TestPortIsReachableOnlyAfterAConnection(t *testing.T) {
	var node api.Node
	node.Status.Addr = "192.0.2.1"
	onlyHTTP := func(_ context.Context, to netip.AddrPort) bool { return to.Port() == 80 }
	for want, e := range map[string]endpoint{
		"web is reachable at 192.0.2.1:80/tcp": {Host: "192.0.2.1", Port: 80, Protocol: "tcp"},
		"web is published at 192.0.2.1:80/udp": {Host: "192.0.2.1", Port: 80, Protocol: "udp"},
		"web is published at 127.0.0.1:80/tcp": {Host: "127.0.0.1", Port: 80, Protocol: "tcp"},

		"web is published at 192.0.2.1:81/tcp, but this computer cannot connect to it": {Host: "192.0.2.1", Port: 81, Protocol: "tcp"},
	} {
		e.Service = "web"
		if got := e.describeFromOutside(t.Context(), []api.Node{node}, onlyHTTP); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPortOfAnotherProgramIsNotReachable(t *testing.T) {
	node := func(name string, state swarm.NodeState, conflicts string) (n swarm.Node) {
		n.Description.Hostname = name
		n.Description.Engine.Labels = map[string]string{assignment.PortConflictsLabel: conflicts}
		n.Status.State = state
		n.Status.Addr = "192.0.2.1"
		return n
	}
	nodes := []swarm.Node{
		node("h1", swarm.NodeStateReady, "tcp/22,tcp/9443"),
		node("h2", swarm.NodeStateReady, "udp/9443,tcp/94"),
		node("h3", swarm.NodeStateDown, "tcp/9443"),
	}
	e := endpoint{Service: "web", Host: "192.0.2.1", Port: 9443, Protocol: "tcp"}
	e.conflicts = nodeNames(portConflicts(nodes).Nodes(swarm.PortConfig{PublishedPort: e.Port, Protocol: e.Protocol}))
	free := endpoint{Service: "api", Host: "192.0.2.1", Port: 8080, Protocol: "tcp"}
	err := checkConflicts([]endpoint{free, e})
	if want := "web is not reachable at port 9443/tcp of h1, where"; err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
