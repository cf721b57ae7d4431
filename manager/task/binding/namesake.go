package binding

import (
	"slices"

	"shoal/raftstore/state"
)

// Departed reports whether a node has left the cluster or was removed.
func Departed(n *state.Node) bool { return n == nil || n.Left }

// RanTogether reports whether a node responded after a newer one had joined with its hostname.
func RanTogether(v *state.View, olderID, newerID string) bool {
	storage := v.NodeStorage(newerID)
	return storage != nil && slices.Contains(storage.Namesakes, olderID)
}
