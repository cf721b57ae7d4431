package validate

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestClusterPortWarnings(t *testing.T) {
	node := func(id, addr string) *state.Node { return statetest.Node(id, func(n *state.Node) { n.Addr = addr }) }
	v := statetest.View(node("b", "10.0.0.2:2377"), node("a", "[fd00::1]:2377"), node("c", "10.0.0.3:2400"), node("d", ""))
	const onDefault = "service web: port 2377/tcp is in use as the cluster management port on a, b: publish another port"
	for name, c := range map[string]struct {
		port  swarm.PortConfig
		bound []runspec.Port
		want  string
	}{
		"routing mesh": {port: swarm.PortConfig{PublishedPort: 2377}, want: onDefault},
		"host mode":    {port: swarm.PortConfig{PublishedPort: 2377, Protocol: "TCP", PublishMode: swarm.PortConfigPublishModeHost}, want: onDefault},
		"one address":  {bound: []runspec.Port{{HostIP: netip.MustParseAddr("10.0.0.2"), PublishedPort: 2377}}, want: onDefault},
		"custom port":  {port: swarm.PortConfig{PublishedPort: 2400}, want: "service web: port 2400/tcp is in use as the cluster management port on c: publish another port"},
		"UDP":          {port: swarm.PortConfig{PublishedPort: 2377, Protocol: swarm.PortConfigProtocolUDP}},
		"target port":  {port: swarm.PortConfig{PublishedPort: 8080, TargetPort: 2377}},
	} {
		t.Run(name, func(t *testing.T) {
			spec := &api.ServiceSpec{}
			spec.Name, spec.EndpointSpec, spec.Run = "web", &swarm.EndpointSpec{Ports: []swarm.PortConfig{c.port}}, &runspec.Spec{Ports: c.bound}
			if got := strings.Join(ClusterPortWarnings(v, spec), "\n"); got != c.want {
				t.Errorf("warnings %q, want %q", got, c.want)
			}
		})
	}
}
