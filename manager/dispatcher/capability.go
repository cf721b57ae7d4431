package dispatcher

import (
	"slices"

	"shoal/raftstore/state"
)

// maxCapabilityBytes bounds what one worker can add to its stored node.
const maxCapabilityBytes = 16 << 10

// Capabilities are those that one start of a node's daemon reported.
type Capabilities struct {
	NodeID string   `json:"nodeID"`
	Boot   string   `json:"boot"`
	Names  []string `json:"names,omitempty"`
}

func storesCapabilities(v *state.View) bool {
	return v.HasLevel(state.LevelCapabilities)
}

// unrecordedCapabilities returns the capabilities of sessions that differ from the
// stored ones, because the session opened before the cluster was finalized.
func (h *hub) unrecordedCapabilities() (list []Capabilities) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.view == nil || !storesCapabilities(h.view) {
		return nil
	}
	for id, s := range h.sessions {
		n := h.view.Node(id)
		if n != nil && n.Boot == s.hello.Boot && !slices.Equal(n.Capabilities, s.hello.Capabilities) && len(list) < maxFacts {
			list = append(list, Capabilities{id, s.hello.Boot, s.hello.Capabilities})
		}
	}
	return list
}

// planCapabilities stores capabilities, except those of an earlier start: the node
// may have been downgraded since.
func planCapabilities(v *state.View, reported []Capabilities) []state.Change {
	d := nodeDrafts(v)
	for _, c := range reported {
		d.edit(c.NodeID, func(n *state.Node) {
			if n.Boot == c.Boot && storesCapabilities(v) {
				n.Capabilities = c.Names
			}
		})
	}
	return d.changes()
}
