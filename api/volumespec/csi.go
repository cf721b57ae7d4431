package volumespec

import (
	"maps"
	"slices"
	"strings"
)

// Segments locate a node or a disk in the terms of a CSI driver, such as a region and a zone.
type Segments map[string]string

// Within reports whether s has all segments of one of the domains. An empty list allows any place.
func (s Segments) Within(domains []Segments) bool {
	return len(domains) == 0 || slices.ContainsFunc(domains, s.includes)
}

func (s Segments) includes(domain Segments) bool {
	for key, value := range domain {
		if s[key] != value {
			return false
		}
	}
	return true
}

// String returns KEY=VALUE pairs, sorted and separated by commas.
func (s Segments) String() string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(s)) {
		pairs = append(pairs, key+"="+s[key])
	}
	return strings.Join(pairs, ",")
}

// Topology limits where the disks of a claim are created.
type Topology struct {
	Requisite []Segments `json:",omitempty"` // one of them must apply
	Preferred []Segments `json:",omitempty"` // in order
}

// Disk is a volume of a CSI driver, as that describes it.
type Disk struct {
	Handle   string            `json:",omitempty"` // the driver's volume ID
	Capacity int64             `json:",omitempty"` // 0: unknown
	Context  map[string]string `json:",omitempty"`
	Topology []Segments        `json:",omitempty"` // where it is accessible; none: everywhere
}

// DiskMode is how nodes share a disk.
type DiskMode string

// The modes.
const (
	DiskExclusive DiskMode = "exclusive" // one node at a time
	DiskShared    DiskMode = "shared"
	DiskReadOnly  DiskMode = "read-only"
)

// DiskParameters are what a class and a claim ask of a disk.
type DiskParameters struct {
	Plugin       string
	Mode         DiskMode
	Size         int64             `json:",omitempty"`
	Options      map[string]string `json:",omitempty"`
	Secret       string            `json:",omitempty"` // its name
	FSType       string            `json:",omitempty"`
	MountOptions []string          `json:",omitempty"`
}

// AttachmentState is how far a node has got with a disk.
type AttachmentState string

// The states, in their order.
const (
	Attaching AttachmentState = "attaching"
	Attached  AttachmentState = "attached"
	Mounted   AttachmentState = "mounted"
	Detaching AttachmentState = "detaching"
)

// DiskStatus is a disk as the API reports it.
type DiskStatus struct {
	Disk
	Volume      string             `json:",omitempty"` // reference; empty if the cluster has no record of the disk
	Phase       Phase              `json:",omitempty"` // of that volume
	Attachments []AttachmentStatus `json:",omitempty"`
	// Resizing means that the driver is being asked to grow the disk or its file system.
	Resizing bool `json:",omitempty"`
	// ResizeError is why the last attempt has failed or, unless Resizing, why there is none.
	ResizeError string `json:",omitempty"`
}

// AttachmentStatus is the attachment of a disk to one node.
type AttachmentStatus struct {
	NodeID string
	Node   string // hostname
	State  AttachmentState
	Error  string `json:",omitempty"` // of the last call
}

// PluginStatus is what the tasks of a CSI driver on one node report. A role that has never responded there is nil.
type PluginStatus struct {
	Node       *NodePlugin       `json:",omitempty"`
	Controller *ControllerPlugin `json:",omitempty"`
	// Error is why the node role does not respond now.
	Error string `json:",omitempty"`
}

// NodePlugin describes the node role of a driver.
type NodePlugin struct {
	Handle   string   // the driver's node ID
	Topology Segments `json:",omitempty"`
	MaxDisks int64    `json:",omitempty"` // 0: no limit
	// Standalone means that the driver has no controller role.
	Standalone bool `json:",omitempty"`
}

// ControllerPlugin describes the controller role of a driver.
type ControllerPlugin struct {
	CanCreate bool `json:",omitempty"`
	CanAttach bool `json:",omitempty"`
	CanList   bool `json:",omitempty"`
	CanExpand bool `json:",omitempty"`
	// ExpandsOffline means that it expands only detached disks.
	ExpandsOffline bool `json:",omitempty"`
	HasTopology    bool `json:",omitempty"`
}
