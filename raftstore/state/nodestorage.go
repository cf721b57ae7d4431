package state

import (
	"iter"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

// KindNodeStorage is the kind of NodeStorage.
const KindNodeStorage Kind = "nodestorage"

// NodeStorage is what a node offers to volumes. It is separate from Node, whose version
// clients compare when they update it.
type NodeStorage struct {
	NodeID string
	swarm.Meta
	Tools []string `json:",omitempty"`
	// Remote names the engine's volumes on remote storage, which are not tracked.
	Remote []string `json:",omitempty"`
	// Allocatable is the free space plus what sized volumes already use of their size, by
	// class path. It is rewritten only when it changes substantially. A restore empties it,
	// and a report always has the default path; see AwaitedNodes.
	Allocatable map[string]int64 `json:",omitempty"`
	// Capacity is the size of the file system, by class path.
	Capacity map[string]int64 `json:",omitempty"`
	// Full lists the class paths with less than half of their margin free, sorted.
	Full []string `json:",omitempty"`
	// Namesakes are the IDs of the nodes with the same hostname that responded after this one had
	// joined. They are other machines, so this node can have only an outdated copy of their data.
	Namesakes []string `json:",omitempty"`
	// Plugins are the CSI drivers, by name.
	Plugins map[string]volumespec.PluginStatus `json:",omitempty"`
}

// Kind implements Object.
func (*NodeStorage) Kind() Kind { return KindNodeStorage }

// Key implements Object.
func (s *NodeStorage) Key() string { return s.NodeID }

func (s *NodeStorage) meta() *swarm.Meta { return &s.Meta }

func nodeStorageKind() kindSpec[*NodeStorage] {
	return kindSpec[*NodeStorage]{
		lowDisk: allowCreate,
		indexes: []index[*NodeStorage]{newIndex(func(s *NodeStorage) (string, bool) { return "", len(s.Allocatable) == 0 }, nil)},
	}
}

// AwaitedNodes yields the nodes that have not reported their volumes since the cluster was
// restored. They may have data that is newer than the cluster's records.
func (v *View) AwaitedNodes() iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		for s := range indexEqual(v.tables.nodeStorage.indexes[0], "") {
			if v.Awaits(s.NodeID) && !yield(v.Node(s.NodeID)) {
				return
			}
		}
	}
}

// Awaits reports whether a node is one of AwaitedNodes.
func (v *View) Awaits(nodeID string) bool {
	s, c := v.NodeStorage(nodeID), v.Cluster()
	return s != nil && len(s.Allocatable) == 0 && c != nil && c.Era > 0 && v.Node(nodeID) != nil
}

// AwaitsNodes reports whether there are AwaitedNodes.
func (v *View) AwaitsNodes() bool { return first(v.AwaitedNodes()) != nil }

// HasReported reports whether the cluster has a current report of a node's storage.
func (v *View) HasReported(nodeID string) bool {
	return v.NodeStorage(nodeID) != nil && !v.Awaits(nodeID)
}

// NodeStorage returns what a node last reported, or nil.
func (v *View) NodeStorage(nodeID string) *NodeStorage { return tableGet(v.tables.nodeStorage, nodeID) }

// UnreservedSpace returns the space below a class path of a node that no volume has
// reserved. It reports false if the node has not reported that path.
func (v *View) UnreservedSpace(nodeID, path string) (int64, bool) {
	s := v.NodeStorage(nodeID)
	if s == nil {
		return 0, false
	}
	space, ok := s.Allocatable[path]
	for p := range v.VolumesOfNode(nodeID) {
		if p.Reserves() && p.Location.Path == path {
			space -= p.Location.Size
		}
	}
	return max(space, 0), ok
}

// Reserves reports whether the volume's size counts against the space of its node.
func (p *PersistentVolume) Reserves() bool {
	return p.Live() && p.Location.Driver.Local() && !p.Location.External
}

// AllNodeStorage yields what all nodes last reported.
func (v *View) AllNodeStorage() iter.Seq[*NodeStorage] { return tablePrefix(v.tables.nodeStorage, "") }

// HasRemoteVolume reports whether some node's engine has a remote volume with this name.
func (v *View) HasRemoteVolume(name string) bool {
	for s := range v.AllNodeStorage() {
		if slices.Contains(s.Remote, name) {
			return true
		}
	}
	return false
}
