package explain

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// NodeSummary returns a node for a list, with a pending role change in its message.
func (e Explainer) NodeSummary(n *state.Node) api.Node {
	out := query.PresentNode(n, e.Peers)
	addMessage(&out.Node, e.roleText(n))
	return out
}

// NodeDetail adds the voting state and resource shortages to NodeSummary.
func (e Explainer) NodeDetail(v *state.View, n *state.Node) api.Node {
	out := e.NodeSummary(n)
	vote, _ := voteText(v, n, e.Peers)
	addMessage(&out.Node, vote)
	addMessage(&out.Node, fenceText(v, n))
	addMessage(&out.Node, shortageText(scheduler.Shortages(v, n)))
	for _, b := range blockedOn(v, n, nil) {
		out.BlockedEvictions = append(out.BlockedEvictions, b.text(v))
	}
	return out
}

func addMessage(n *swarm.Node, text string) {
	if n.Status.Message != "" && text != "" {
		text = "; " + text
	}
	n.Status.Message += text
}

// roleText says that a node does not have the role yet that it should have.
func (e Explainer) roleText(n *state.Node) string {
	waits := e.RoleWaits(n.ID)
	if waits == "" {
		return ""
	}
	return fmt.Sprintf("role change to %s is pending: %s", n.Spec.Role, waits)
}

// shortageText says what a node has less of than its tasks have reserved.
func shortageText(all []scheduler.Shortage) string {
	var parts []string
	for _, s := range all {
		text := func(n int64) string { return fmt.Sprint(n) }
		switch s.Kind {
		case "memory":
			text = memoryText
		case "CPUs":
			text = cpuText
		}
		parts = append(parts, fmt.Sprintf("%s of %s %s", text(s.Reserved), text(s.Has), s.Kind))
	}
	if len(parts) == 0 {
		return ""
	}
	return "task reservations exceed node capacity: " + strings.Join(parts, ", ")
}

// explainNode says how a node is, and what keeps it from the role that it
// should have. waits is empty if nothing does.
func explainNode(v *state.View, n *state.Node, peers []query.Peer, waits string) finding {
	why := finding{
		Kind: "node", ID: n.ID, Name: n.Description.Hostname,
		State:        fmt.Sprintf("%s, %s", n.CurrentRole(), n.Status.State),
		DesiredState: fmt.Sprintf("%s, %s", n.Spec.Role, swarm.NodeStateReady),
	}
	vote, fix := voteText(v, n, peers)
	why.Cause = cmp.Or(waits, n.Status.Message, vote)
	if vote != "" && why.Cause != vote {
		why.Evidence = append(why.Evidence, vote)
	}
	if text := fenceText(v, n); text != "" {
		why.Cause = cmp.Or(why.Cause, text)
		why.Evidence = append(why.Evidence, text)
		if !binding.Down(n) {
			why.fix(cancelFence(v, n.ID))
		}
	}
	if n.Maintenance != "" {
		const text = "it is drained for maintenance"
		why.Cause, why.Evidence = cmp.Or(why.Cause, text), append(why.Evidence, text)
		why.fix(fmt.Sprintf("shoal node update --availability %s %s # if no run of node maintain has it", n.Maintenance, n.ID))
	}
	if waits == "" {
		why.fix(fix)
		return why
	}
	if n.Status.Message != "" {
		why.Evidence = append(why.Evidence, n.Status.Message)
	}
	for _, p := range peers {
		if p.Answers() {
			continue
		}
		name := p.NodeID
		if o := v.Node(p.NodeID); o != nil {
			name = cmp.Or(o.Description.Hostname, name)
		}
		why.Evidence = append(why.Evidence, fmt.Sprintf("manager %s is unreachable at %s", name, p.Addr))
		if p.NodeID != n.ID {
			why.fix(fmt.Sprintf("restart %s, or run `shoal node demote %s` if it is permanently lost", name, name))
		}
	}
	return why
}

// voteText says of a manager why it has no vote, or that its vote is missed, and
// what would help. Both are empty if there is nothing to say.
func voteText(v *state.View, n *state.Node, peers []query.Peer) (text, fix string) {
	p, c := query.PeerOf(peers, n.ID), v.Cluster()
	if p == nil || c == nil || n.Spec.Role != swarm.NodeRoleManager {
		return "", ""
	}
	after := c.StandbyTime()
	if p.Standby {
		if !p.Answers() {
			return "non-voting manager: quorum is not affected", ""
		}
		return fmt.Sprintf("non-voting manager: becomes a voter when needed, such as when a voter has been down for %s", after), ""
	}
	if p.Answers() {
		return "", ""
	}
	voters, there, heirs := 0, 0, 0
	for _, p := range peers {
		switch {
		case p.Standby && p.Answers():
			heirs++
		case !p.Standby:
			voters++
			if p.Answers() {
				there++
			}
		}
	}
	text = fmt.Sprintf("voting manager is unreachable: %d of %d managers are reachable, and the cluster can tolerate %d more failures", there, voters, max(0, there-voters/2-1))
	if heirs > 0 && !n.DownSince.IsZero() {
		return text + ". A non-voting manager replaces it at " + n.DownSince.Add(after).UTC().Format(time.RFC3339), ""
	}
	return text, fmt.Sprintf("run `shoal node promote NODE` to add a manager that takes over the vote after %s of downtime, or `shoal node demote %s` if this one is permanently lost", after, cmp.Or(n.Description.Hostname, n.ID))
}
