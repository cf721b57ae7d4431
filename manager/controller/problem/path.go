package problem

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/core/assignment"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// pathGrace outlasts the search for another endpoint or a relay.
const pathGrace = 45 * time.Second

// brokenPaths blames each path on the end that has more broken paths, so that one closed port is one problem.
func brokenPaths(f facts) (found []condition) {
	all := query.SilentPaths(f.view, f.samples.paths)
	counts := map[string]int{}
	for _, s := range all {
		counts[s.Receiver]++
		counts[s.Sender]++
	}
	blamed := map[string][]query.SilentPath{}
	for _, s := range all {
		nodeID := s.Receiver
		_, senderResponds := f.samples.paths[s.Sender]
		if counts[s.Sender] > counts[s.Receiver] || counts[s.Sender] == counts[s.Receiver] && !senderResponds {
			nodeID = s.Sender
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

func brokenPath(v *state.View, n *state.Node, paths []query.SilentPath) condition {
	cluster := v.Cluster()
	var others, ports []string
	for _, s := range paths {
		other := s.Sender
		if other == n.ID {
			other = s.Receiver
		}
		others = append(others, query.NodeName(v, other))
		ports = append(ports, fmt.Sprintf("%d/udp", s.Port(cluster)))
	}
	object := nodeObject(v, n.ID)
	c := condition{
		key: "path/" + n.ID, object: object, grace: nodeGraceFor(n, pathGrace),
		summary: fmt.Sprintf("container traffic between node %s and %s is lost", object.Name, list(others)),
		cause:   "probes on port " + list(ports) + " do not arrive",
		fix:     fmt.Sprintf(`allow port %s between the nodes, in firewalls and security groups; "shoal doctor" tests each path`, list(ports)),
	}
	carriesTraffic := func(s query.SilentPath) bool { return !s.InTunnel || cluster.Transport.Step >= assignment.EncryptSend }
	losesAll := func(s query.SilentPath) bool { return !s.OnlyLarge }
	switch {
	case !slices.ContainsFunc(paths, carriesTraffic):
		c.summary = fmt.Sprintf("encryption cannot start, because the tunnel between node %s and %s does not work", object.Name, list(others))
	case !slices.ContainsFunc(paths, losesAll):
		c.summary = fmt.Sprintf("large packets between node %s and %s are lost", object.Name, list(others))
		c.cause = "small probes arrive, but those of the containers' MTU do not, so large requests and responses hang"
		c.fix = fmt.Sprintf("shoal update --mtu %d", query.SmallerMTU(cluster.Transport.MTU))
	}
	return c
}

func list(names []string) string {
	distinct := slices.Compact(slices.Sorted(slices.Values(names)))
	return strings.Join(query.Bounded(distinct), ", ")
}
