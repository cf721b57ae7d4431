package assignment

import (
	"slices"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/core/datapath"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
)

// CapabilityVolumes means that the node serves volumerpc.Agent and honors Task.Volumes.
const CapabilityVolumes = "volumes"

// CapabilityImplicitVolumes means that the node honors Volume.Target and Volume.HostPath.
const CapabilityImplicitVolumes = "implicit-volumes"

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
	// Overlaps exempts the container that the task replaces from Exclusive, for as long as that is meant to run.
	Overlaps bool `json:"overlaps,omitempty"`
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

	// Target is set for an anonymous volume, which the main container gets at that path.
	Target string `json:"target,omitempty"`
	// HostPath is set for the data behind the bind mounts with that source, or one inside it.
	HostPath string `json:"hostPath,omitempty"`
	// CreateSubpath is set by the executor, for a bind mount inside HostPath that creates a missing source.
	CreateSubpath bool `json:"-"`
	// Unchanged asks for a report once the task has written to that directory.
	Unchanged bool `json:"unchanged,omitempty"`
	// Private confirms that the leader has recorded taskstate.DataMount.Private.
	Private bool `json:"private,omitempty"`
	// ChecksReplicas rejects the task while another replica writes to the volume, if the mount is private.
	ChecksReplicas bool `json:"checksReplicas,omitempty"`
}

// Leased reports whether t mounts a volume with failover.
func (t Task) Leased() bool {
	return slices.ContainsFunc(t.Volumes, func(v Volume) bool { return v.Leased })
}

// VolumeOf returns the tracked volume behind a mount of the task's container, or nil. Of nested directories, that is the nearest.
func (t Task) VolumeOf(m taskstate.DataMount) (found *Volume) {
	for i, v := range t.Volumes {
		if v.Location.Driver != volumespec.Host {
			if m.Volume != "" && v.Location.EngineName == m.Volume {
				return &t.Volumes[i]
			}
			continue
		}
		dir := v.Location.Path
		mayBePart := !m.Private || v.Private // private files may get a volume of their own
		hasData := dir == m.HostPath || mayBePart && m.LiesIn(dir)
		if hasData && (found == nil || len(dir) > len(found.Location.Path)) {
			found = &t.Volumes[i]
		}
	}
	return found
}

// Directories returns the sources of the writable bind mounts that can become volumes.
func (t Task) Directories() []string { return t.writableBinds(datapath.HostDirectory) }

// HostData returns the sources of the writable bind mounts in which the task may keep data.
func (t Task) HostData() []string { return t.writableBinds(datapath.HostData) }

// writableBinds returns none for a global service, which uses the paths of whichever node it is on.
func (t Task) writableBinds(sourceOf func(mount.Mount) string) (sources []string) {
	isGlobal := t.Slot == 0 && !t.Job
	if isGlobal || t.Spec == nil || t.Spec.Task.ContainerSpec == nil {
		return nil
	}
	for _, m := range t.Spec.Task.ContainerSpec.Mounts {
		if source := sourceOf(m); source != "" && !m.ReadOnly && !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
	}
	return sources
}
