package problem

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/assignment"
	"shoal/internal/publicaddr"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// pathGrace outlasts the search for another endpoint or a relay.
const pathGrace = 45 * time.Second

// silence is a path on which the receiver hears nothing of the sender.
type silence struct {
	receiver, sender string
	inTunnel         bool
	onlyLarge        bool // small packets arrive
}

// silences returns the broken paths between connected nodes that both take part in the probes.
func silences(f facts) (found []silence) {
	isProbed := func(nodeID string) bool {
		n := f.view.Node(nodeID)
		return n.InContact() && slices.Contains(n.Capabilities, assignment.CapabilityTunnelPaths)
	}
	for n := range f.view.Nodes() {
		report := f.samples.paths[n.ID]
		for i, sender := range slices.Concat(report.NoVXLAN, report.NoTunnel) {
			if isProbed(n.ID) && isProbed(sender) {
				found = append(found, silence{receiver: n.ID, sender: sender, inTunnel: i >= len(report.NoVXLAN)})
			}
		}
		for _, sender := range report.NoFullSize {
			// If the other end's own packets pass, it only has a smaller MTU, to which TCP adapts.
			other, hasResponded := f.samples.paths[sender]
			isConfirmed := !hasResponded || slices.Contains(other.NoFullSize, n.ID)
			if isConfirmed && isProbed(n.ID) && isProbed(sender) {
				found = append(found, silence{receiver: n.ID, sender: sender, onlyLarge: true})
			}
		}
	}
	return found
}

// brokenPaths blames each path on the end that has more broken paths, so that one closed port is one problem.
func brokenPaths(f facts) (found []condition) {
	all := silences(f)
	counts := map[string]int{}
	for _, s := range all {
		counts[s.receiver]++
		counts[s.sender]++
	}
	blamed := map[string][]silence{}
	for _, s := range all {
		nodeID := s.receiver
		_, senderResponds := f.samples.paths[s.sender]
		if counts[s.sender] > counts[s.receiver] || counts[s.sender] == counts[s.receiver] && !senderResponds {
			nodeID = s.sender
		}
		blamed[nodeID] = append(blamed[nodeID], s)
	}
	for n := range f.view.Nodes() {
		_, hasResponded := f.samples.paths[n.ID]
		switch {
		case len(blamed[n.ID]) > 0:
			found = append(found, brokenPath(f.view, n, blamed[n.ID]))
		case f.view.NodeCount() > 1 && (!hasResponded || !n.InContact() || len(f.samples.paths) < 2):
			found = append(found, unknown("path/"+n.ID))
		}
	}
	return found
}

func brokenPath(v *state.View, n *state.Node, paths []silence) condition {
	cluster := v.Cluster()
	var others, ports []string
	for _, s := range paths {
		other := s.sender
		if other == n.ID {
			other = s.receiver
		}
		port := cluster.VXLANPort()
		if s.inTunnel {
			port = cluster.Transport.Port()
		}
		others = append(others, query.NodeName(v, other))
		ports = append(ports, fmt.Sprintf("%d/udp", port))
	}
	object := nodeObject(v, n.ID)
	c := condition{
		key: "path/" + n.ID, object: object, grace: nodeGraceFor(n, pathGrace),
		summary: fmt.Sprintf("container traffic between node %s and %s is lost", object.Name, list(others)),
		cause:   "probes on port " + list(ports) + " do not arrive",
		fix:     fmt.Sprintf(`allow port %s between the nodes, in firewalls and security groups; "shoal doctor" tests the paths`, list(ports)),
	}
	carriesTraffic := func(s silence) bool { return !s.inTunnel || cluster.Transport.Step >= assignment.EncryptSend }
	losesAll := func(s silence) bool { return !s.onlyLarge }
	switch {
	case !slices.ContainsFunc(paths, carriesTraffic):
		c.summary = fmt.Sprintf("encryption cannot start, because the tunnel between node %s and %s does not work", object.Name, list(others))
	case !slices.ContainsFunc(paths, losesAll):
		c.summary = fmt.Sprintf("large packets between node %s and %s are lost", object.Name, list(others))
		c.cause = "small probes arrive, but those of the containers' MTU do not, so large requests and responses hang"
		c.fix = fmt.Sprintf("shoal update --mtu %d", smallerMTU(cluster.Transport.MTU))
	}
	return c
}

// smallerMTU returns the next value to try: 1400 suits DSL and most VPNs, and IPv6 guarantees 1280.
func smallerMTU(current int) int {
	const usual, least = 1400, 1280
	if current == 0 || current > usual {
		return usual
	}
	return least
}

func list(names []string) string {
	distinct := slices.Compact(slices.Sorted(slices.Values(names)))
	return strings.Join(query.Bounded(distinct), ", ")
}

// clearText finds a cluster whose container traffic may cross the internet without encryption.
func clearText(f facts) []condition {
	var public []string
	for n := range f.view.Nodes() {
		if publicaddr.Is(n.DataAddr()) {
			public = append(public, query.NodeName(f.view, n.ID))
		}
	}
	transport := query.Deref(f.view.Cluster()).Transport
	if len(public) < 2 || transport.Step >= assignment.EncryptSend {
		return nil
	}
	c := condition{
		key: "cleartext", object: api.ProblemObject{Type: api.ObjectCluster, Name: "cluster"}, grace: pathGrace,
		summary: "nodes exchange unencrypted traffic between public addresses",
		cause:   "requests to routes and published ports, and overlay traffic, can be read between " + list(public),
		fix:     "shoal update --encrypt all",
	}
	if transport.Encrypt {
		c.fix = `the switch waits until the tunnel works between all nodes; "shoal doctor" tests the paths`
	}
	return []condition{c}
}
