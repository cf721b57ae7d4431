package api

import (
	"cmp"
	"fmt"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

// explainNode says how a node is, and what keeps it from the role that it
// should have. waits is empty if nothing does.
func explainNode(v *state.View, n *state.Node, peers []Peer, waits string) finding {
	why := finding{Why: Why{Kind: "node", ID: n.ID, Name: n.Description.Hostname}}
	why.State = fmt.Sprintf("%s, %s", n.CurrentRole(), n.Status.State)
	why.DesiredState = fmt.Sprintf("%s, %s", n.Spec.Role, swarm.NodeStateReady)
	vote, fix := voteText(v, n, peers)
	why.Cause = cmp.Or(waits, n.Status.Message, vote)
	if vote != "" && why.Cause != vote {
		why.Evidence = append(why.Evidence, vote)
	}
	if waits == "" {
		why.fix(fix)
		return why
	}
	if n.Status.Message != "" {
		why.Evidence = append(why.Evidence, n.Status.Message)
	}
	for _, p := range peers {
		if p.answers() {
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
