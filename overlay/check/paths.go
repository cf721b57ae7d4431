package check

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/internal/docker/enginerr"
)

// ProbePath is where a node answers a ProbeRequest, to managers only.
const ProbePath = Path + "/probe"

// maxTargets bounds the nodes to which each probe container connects.
const maxTargets = 8

// ProbeRequest starts or stops the probe container of a node.
type ProbeRequest struct {
	Stop      bool `json:"stop,omitempty"`
	Encrypted bool `json:"encrypted,omitempty"` // test an encrypted network too
}

// ProbeResponse is empty if the node does not run containers on its own host.
type ProbeResponse struct {
	Addr netip.Addr `json:"addr,omitzero"` // of the container in the routing mesh
}

// Paths is what works from the probe container of a node.
type Paths struct {
	DNS bool            `json:"dns"`
	To  []ContainerPath `json:"to"`
}

// ContainerPath says by which routes the probe container of a node was reached.
type ContainerPath struct {
	NodeID    string `json:"nodeID"`
	Overlay   bool   `json:"overlay"`
	VIP       bool   `json:"vip"`
	Mesh      bool   `json:"mesh"`
	Encrypted bool   `json:"encrypted"` // also true if the cluster has no encrypted network
}

// targets returns this node and those that follow it in a ring, so that every
// node of a large cluster is tested as both source and destination.
func (r Request) targets() []Peer {
	ring := slices.DeleteFunc(append([]Peer{r.Self}, r.Peers...), func(p Peer) bool { return !p.Probe.IsValid() })
	slices.SortFunc(ring, func(a, b Peer) int { return strings.Compare(a.NodeID, b.NodeID) })
	self := slices.Index(ring, r.Self)
	return slices.Concat(ring[self:], ring[:self])[:min(len(ring), maxTargets)]
}

func (r *Report) checkPaths(ctx context.Context, request Request, l Local) {
	if l.Paths == nil || !request.Self.Probe.IsValid() {
		return
	}
	paths, err := l.Paths(ctx, request.targets())
	if err != nil {
		r.Findings = append(r.Findings, notProbed(err))
		return
	}
	r.Paths = &paths
}

func notProbed(err error) api.Finding {
	remedy := "check that the node runs a current, statically linked shoal and that its engine can start containers"
	switch {
	case enginerr.Firewall.Matches(err.Error()):
		remedy = "restart Docker on the node to restore its firewall rules"
	case errdefs.IsUnavailable(err), errdefs.IsDeadlineExceeded(err):
		remedy = "the node or its engine is busy or starting: run shoal doctor again"
	}
	return api.Finding{Check: "containers", Level: api.Warn, Detail: "container networking was not tested: " + err.Error(), Remedy: remedy}
}

// findings returns those of the host and of its probe container. A working probe
// disproves the suspicion that the firewall blocks forwarding.
func (a Asked) findings(names map[string]string) []api.Finding {
	paths := a.pathFindings(names)
	return slices.DeleteFunc(slices.Concat(a.Report.Findings, paths), func(f api.Finding) bool {
		return f.Check == "forwarding" && a.Report.Paths != nil && len(paths) == 0
	})
}

// pathFindings explains what the probe container of a node could not do.
func (a Asked) pathFindings(names map[string]string) (found []api.Finding) {
	if a.ProbeErr != nil {
		return []api.Finding{notProbed(a.ProbeErr)}
	}
	if a.Report.Paths == nil {
		return nil
	}
	if !a.Report.Paths.DNS {
		found = append(found, api.Finding{Check: "dns", Level: api.Bad, Detail: "containers cannot resolve service names: their queries do not reach the daemon", Remedy: "remove the firewall rule that drops input from interfaces named shoal*; see iptables -S INPUT and nft list ruleset"})
	}
	for _, p := range a.Report.Paths.To {
		// A failed tunnel has its own finding.
		if p.Overlay || !slices.ContainsFunc(a.Report.Links, func(l Link) bool { return l.NodeID == p.NodeID && l.HasMesh && l.Mesh.RTT == 0 }) {
			found = append(found, p.findings(names[p.NodeID])...)
		}
	}
	return found
}

// reachedContainer reports whether VXLAN carried traffic to a node's container.
func (a Asked) reachedContainer(nodeID string) bool {
	return a.Report.Paths != nil && slices.ContainsFunc(a.Report.Paths.To, func(p ContainerPath) bool { return p.NodeID == nodeID && p.Overlay })
}

func (p ContainerPath) findings(peer string) (found []api.Finding) {
	const forwarding = "remove the firewall rule that drops forwarded traffic on interfaces named shoal*, on either node; see iptables -S DOCKER-USER and nft list ruleset"
	add := func(failed bool, by, remedy string) {
		if failed {
			found = append(found, api.Finding{Check: "to " + peer, Level: api.Bad, Detail: fmt.Sprintf("containers on %s are unreachable through %s", peer, by), Remedy: remedy})
		}
	}
	add(!p.Overlay, "overlay networks", forwarding)
	add(p.Overlay && !p.VIP, "virtual IPs", "run modprobe br_netfilter; if it is loaded, "+forwarding)
	add(!p.Mesh, "published ports", forwarding)
	add(p.Overlay && !p.Encrypted, "encrypted networks", "open the WireGuard port (7947/udp by default) between the nodes")
	return found
}
