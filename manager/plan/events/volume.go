package events

import (
	"strconv"

	"shoal/raftstore/state"
)

// volumeChanges adds what changed about a volume, and reports whether users care. The
// engines report the creation and removal of their volumes themselves.
func volumeChanges(attributes map[string]string, c state.Event) bool {
	old, _ := c.Old.(*state.PersistentVolume)
	next, _ := c.New.(*state.PersistentVolume)
	if old == nil || next == nil || !old.Claimed && old.Slots == nil {
		return false
	}
	before := len(attributes)
	note(attributes, "phase", string(old.Phase), string(next.Phase))
	note(attributes, "node", old.Hostname, next.Hostname)
	note(attributes, "alert", strconv.Itoa(old.Alert), strconv.Itoa(next.Alert))
	if r := next.LastFailover; r != nil && !state.SameJSON(r, old.LastFailover) {
		attributes["failover"] = r.String()
	}
	return len(attributes) > before
}
