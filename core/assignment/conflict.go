package assignment

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"
)

// PortConflictsLabel is the engine label in a node's description that lists the
// published ports which programs on that host use, as "tcp/22,udp/53".
const PortConflictsLabel = "shoal.port-conflicts"

// PortConflicts has the names of the nodes on which a host program uses a published port, by port as in PortConflictsLabel.
type PortConflicts map[string][]string

// Add takes the conflicts that a node has reported, unless it is down.
func (c PortConflicts) Add(name string, d *swarm.NodeDescription, state swarm.NodeState) {
	list := d.Engine.Labels[PortConflictsLabel]
	if list == "" || state == swarm.NodeStateDown {
		return
	}
	for port := range strings.SplitSeq(list, ",") {
		c[port] = append(c[port], name)
	}
}

// Nodes returns the sorted names of the nodes on which the routing mesh does not publish a port.
func (c PortConflicts) Nodes(p swarm.PortConfig) []string {
	if p.PublishMode == swarm.PortConfigPublishModeHost {
		return nil
	}
	return slices.Sorted(slices.Values(c[fmt.Sprintf("%s/%d", p.Protocol, p.PublishedPort)]))
}
