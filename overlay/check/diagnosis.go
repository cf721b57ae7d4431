package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/internal/net/nodeaddr"
)

// Asked is a node with its answer.
type Asked struct {
	Peer
	Name         string
	Began, Ended time.Time // of the question, on the leader's clock
	Report       Report
	Err          error // why there is no report
	ProbeErr     error // why its probe container did not start
	DataPort     int   // UDP, of its container traffic; 0: VXLAN's default
	ViaTunnel    bool  // its cluster port is reached inside the tunnel
}

// Differences of clocks: certificates of nodes are backdated by an hour.
const (
	offsetWarn = time.Second
	offsetBad  = time.Minute
)

// Merge puts all answers together. It is pure.
func Merge(asked []Asked) api.Diagnosis {
	d := api.Diagnosis{Findings: severalHolders(asked)}
	names := map[string]string{}
	viaTunnel := map[string]bool{}
	for _, a := range asked {
		names[a.NodeID] = a.Name
		viaTunnel[a.NodeID] = a.ViaTunnel
	}
	for _, a := range asked {
		add := func(f api.Finding) {
			if f.Level != api.OK {
				d.Findings = append(d.Findings, api.NodeFinding{Node: a.Name, Finding: f})
			}
		}
		if a.Err != nil {
			add(a.unreachable(asked))
			d.Nodes = append(d.Nodes, api.NodeHealth{NodeID: a.NodeID, Name: a.Name})
			continue
		}
		d.Nodes = append(d.Nodes, a.health())
		for _, f := range a.findings(names) {
			add(f)
		}
		for _, f := range append(a.audit(), a.clock()) {
			add(f)
		}
		for _, l := range a.Report.Links {
			d.Pairs = append(d.Pairs, api.Pair{
				From: a.Name, To: names[l.NodeID], RTT: l.RTT, MTU: l.MTU, MeshRTT: l.Mesh.RTT, MeshMTU: l.Mesh.MTU, HasMesh: l.HasMesh, Error: l.Error,
			})
			// VXLAN works if containers communicate, even if the host drops the echo.
			l.HasMesh = l.HasMesh && (l.Mesh.RTT > 0 || !a.reachedContainer(l.NodeID))
			if reached(asked, l.NodeID) { // else one finding says it for all
				add(l.finding(names[l.NodeID], cmp.Or(a.DataPort, nodeaddr.VXLAN), viaTunnel[l.NodeID]))
			}
		}
	}
	slices.SortStableFunc(d.Findings, func(a, b api.NodeFinding) int {
		return cmp.Or(strings.Compare(string(a.Level), string(b.Level)), strings.Compare(a.Node, b.Node)) // bad before warn
	})
	return d
}

func reached(asked []Asked, nodeID string) bool {
	return slices.ContainsFunc(asked, func(a Asked) bool { return a.NodeID == nodeID && a.Err == nil })
}

// unreachable says who else reaches a node that the leader does not.
func (a Asked) unreachable(asked []Asked) api.Finding {
	others, reach := 0, 0
	for _, o := range asked {
		for _, l := range o.Report.Links {
			if o.Err == nil && l.NodeID == a.NodeID {
				others++
				if l.RTT > 0 {
					reach++
				}
			}
		}
	}
	f := api.Finding{Check: "reachable", Level: api.Bad, Detail: fmt.Sprintf("the leader cannot reach %s: %v; %d of %d other nodes can", a.Addr, a.Err, reach, others), Remedy: "check that the host is up, that the shoal daemon is running, and that its firewall allows the cluster ports"}
	switch {
	case a.ViaTunnel:
		f.Remedy = "this node is reached through the tunnel: shoal problems says whether it is down, or its tunnel is blocked or drops large packets"
	case reach > 0:
		f.Remedy = "check the firewalls and routes between the node and the leader"
	}
	return f
}

func (a Asked) health() api.NodeHealth {
	r := a.Report
	return api.NodeHealth{
		NodeID: a.NodeID, Name: a.Name, Reached: true, Offset: a.offset(), Audited: r.Audited, Compared: r.Compared,
		Differences: r.Differences, Checks: len(r.Findings),
	}
}

// offset is how far the node's clock is ahead of the leader's, as NTP computes
// it: what the node took for its answer does not count.
func (a Asked) offset() time.Duration {
	return (a.Report.Received.Sub(a.Began) + a.Report.Sent.Sub(a.Ended)) / 2
}

func (a Asked) clock() api.Finding {
	off, level := a.offset(), api.OK
	switch {
	case off.Abs() >= offsetBad:
		level = api.Bad
	case off.Abs() >= offsetWarn:
		level = api.Warn
	}
	return api.Finding{Check: "clock", Level: level, Detail: fmt.Sprintf("differs from the leader's by %s", off.Round(time.Millisecond)), Remedy: "run chrony, ntpd or systemd-timesyncd on all nodes"}
}

func (a Asked) audit() (found []api.Finding) {
	r := a.Report
	switch {
	case !r.Audited:
		found = append(found, api.Finding{Check: "data plane", Level: api.Warn, Detail: "this node cannot audit its network configuration", Remedy: "check the daemon log on that node: journalctl -u shoal"})
	case r.AuditError != "":
		found = append(found, api.Finding{Check: "data plane", Level: api.Bad, Detail: r.AuditError, Remedy: "check the daemon log on that node: journalctl -u shoal"})
	}
	if n := len(r.Differences); n > 0 {
		const shown = 3
		text := strings.Join(r.Differences[:min(n, shown)], "; ")
		if n > shown {
			text += fmt.Sprintf("; and %d more", n-shown)
		}
		found = append(found, api.Finding{
			Check: "data plane", Level: api.Warn, Detail: fmt.Sprintf("%d of %d settings differed: %s", n, r.Compared, text),
			Remedy: "shoal repairs these, except for a deleted bridge, which needs a restart of Docker; " +
				"if this recurs, find the program that changes the node's network configuration",
		})
	}
	return found
}

// NoReply is the finding for a peer that container traffic does not reach.
func NoReply(peer string, dataPort int) api.Finding {
	remedy := fmt.Sprintf("open port %d/udp, which carries container traffic, between the nodes, in firewalls and security groups", dataPort)
	return api.Finding{Check: "to " + peer, Level: api.Bad, Detail: "no reply through the VXLAN tunnel", Remedy: remedy}
}

// finding says what is wrong with the way to a peer, the first thing that is.
func (l Link) finding(peer string, dataPort int, viaTunnel bool) api.Finding {
	check := "to " + peer
	noReply := NoReply(peer, dataPort)
	switch {
	case l.Error != "" && viaTunnel:
		return api.Finding{Check: check, Level: api.Bad, Detail: "no connection through the tunnel: " + l.Error, Remedy: noReply.Remedy}
	case l.Error != "":
		return api.Finding{Check: check, Level: api.Bad, Detail: "no connection: " + l.Error, Remedy: "open the cluster management port (2377/tcp) between the nodes"}
	case l.HasMesh && l.Mesh.RTT == 0:
		return noReply
	case l.HasMesh && l.Mesh.MTU < l.LocalMTU:
		return api.Finding{Check: check, Level: api.Bad, Detail: fmt.Sprintf("packets of %d bytes pass through the VXLAN tunnel, but packets of %d bytes are dropped", l.Mesh.MTU, l.LocalMTU), Remedy: fmt.Sprintf("raise the MTU of the links between the nodes, or create networks with --opt com.docker.network.driver.mtu=%d", l.Mesh.MTU)}
	}
	return ok(check, "%s", l.RTT)
}
