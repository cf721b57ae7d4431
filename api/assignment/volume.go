package assignment

import (
	"slices"

	"shoal/api/volumerpc"
	"shoal/api/volumespec"
)

// CapabilityVolumes means that the node serves volumerpc.Agent and honors Task.Volumes.
const CapabilityVolumes = "volumes"

// Volume is the data behind one mount of a task.
type Volume struct {
	Source   string              `json:"source"` // of the volume or cluster mount, with templates expanded
	Location volumespec.Location `json:"location"`
	// Create allows the worker to create and activate the location. Otherwise a
	// missing or replaced location rejects the task.
	Create   bool   `json:"create,omitempty"`
	Owner    string `json:"owner,omitempty"`    // UID[:GID], for Create
	ReadOnly bool   `json:"readOnly,omitempty"` // whatever the mount says
	// Exclusive delays the start while another container of the same service name and
	// slot is running on the volume, or a writer that is no longer meant to run.
	Exclusive bool `json:"exclusive,omitempty"`
	// SharedWith names the services whose writers Exclusive does not wait for.
	SharedWith []string `json:"sharedWith,omitempty"`
	// Sole extends Exclusive to every container that can write to the volume.
	Sole bool `json:"sole,omitempty"`
	// Leased means that the task may run only while its node has a Lease on the location.
	Leased bool `json:"leased,omitempty"`
	// Established says, for Create, that the shared storage has other volumes already. A node
	// that does not see them has not mounted it.
	Established bool `json:"established,omitempty"`
	// Label is stored before the task starts if the location has none, so that no write precedes it.
	// It has only the first slot; the next inventory completes it.
	Label *volumerpc.Label `json:"label,omitempty"`
	// TaskID is set for a disk, which the leader mounts for certain tasks.
	TaskID string `json:"taskID,omitempty"`
}

// Leased reports whether t mounts a volume with failover.
func (t Task) Leased() bool {
	return slices.ContainsFunc(t.Volumes, func(v Volume) bool { return v.Leased })
}
