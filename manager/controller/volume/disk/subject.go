// Package disk has CSI drivers create, attach, mount, expand and delete the disks of volumes.
//
// The nodes that need a disk follow from its tasks and operations. Each decision is stored before
// the call that carries it out, and a call is repeated until it has succeeded. The package owns
// state.Disk and, of a volume on a disk, Inactive, the release of its node and the removal of its record.
package disk

import (
	"cmp"
	"slices"
	"time"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// linger keeps a disk mounted for the replacement of a task that has ended.
const linger = 2 * time.Second

// subject is what a view says of one location.
type subject struct {
	v        *state.View
	now      time.Time
	location volumespec.Location
	disk     *state.Disk             // nil until a node needs it
	volume   *state.PersistentVolume // nil for the target of an operation
	owner    *state.PersistentVolume // the volume, or the one that gets the target; may be nil
	isTarget bool
	// users are the IDs of the nodes with a task or, after those, an operation.
	users []string
	// isAwaited has the users that do not only have running tasks.
	isAwaited map[string]bool
	tasks     map[string][]string // IDs by node
}

func newSubject(v *state.View, locationID string, now time.Time) *subject {
	s := &subject{v: v, now: now, disk: v.Disk(locationID), volume: v.VolumeOfDisk(locationID), isAwaited: map[string]bool{}, tasks: map[string][]string{}}
	if s.volume != nil {
		s.location = s.volume.Location
		s.owner = s.volume
		s.addTasks()
	}
	for op := range v.ActiveVolumeOperations() {
		for _, part := range op.Parts {
			if part.To.ID == locationID && s.volume == nil {
				s.location = part.To
				s.owner = v.PersistentVolume(part.VolumeID)
				s.isTarget = true
			}
		}
		for _, l := range operation.Disks(op) {
			if l.ID == locationID {
				s.addUser(l.NodeID, true)
			}
		}
	}
	return s
}

func (s *subject) addTasks() {
	if !s.volume.Live() {
		return
	}
	for t := range s.v.TasksOfVolume(s.volume.ID) {
		if slices.ContainsFunc(t.Volumes, func(tv state.TaskVolume) bool { return tv.LocationID == s.location.ID }) {
			s.addUser(t.NodeID, t.Status.State < taskstate.Running)
			s.tasks[t.NodeID] = append(s.tasks[t.NodeID], t.ID)
		}
	}
}

func (s *subject) addUser(nodeID string, isWaiting bool) {
	if !slices.Contains(s.users, nodeID) {
		s.users = append(s.users, nodeID)
	}
	s.isAwaited[nodeID] = s.isAwaited[nodeID] || isWaiting
}

// isOnHold reports whether the records may be outdated, because not all nodes have reported since a restore.
func (s *subject) isOnHold() bool {
	return binding.Unverified(s.v, s.volume) || s.isDeleting() && s.v.AwaitsNodes()
}

func (s *subject) isDeleting() bool { return s.volume != nil && s.volume.Phase == volumespec.Deleting }

func (s *subject) isReachable(nodeID string) bool { return binding.Reachable(s.v.Node(nodeID)) }

// wants reports whether a node is to have the disk.
func (s *subject) wants(nodeID string) bool {
	if !slices.Contains(s.users, nodeID) || s.v.FenceOf(s.volume) != nil || s.disk.RefusalOf(nodeID) != "" {
		return false
	}
	return !s.disk.IsExclusive() || nodeID == cmp.Or(s.location.NodeID, s.users[0])
}

// lingers reports whether the last task has only just ended.
func (s *subject) lingers() bool {
	p := s.volume
	if p == nil || !p.Live() || s.v.VolumeHasTasks(p) || binding.Drained(s.v, p) {
		return false
	}
	return p.IdleSince.IsZero() || s.now.Sub(p.IdleSince).Abs() < linger
}

// class returns the volume's class, unless that was removed or has another driver.
func (s *subject) class() (volumespec.Class, bool) {
	name := query.Deref(s.owner).Class
	class, _ := s.v.VolumeClass(name)
	return class, class.Name == name && class.Traits().Attachable && class.Plugin == s.location.Plugin
}

// parameters returns those that a new disk gets now.
func (s *subject) parameters() volumespec.DiskParameters {
	class, exists := s.class()
	if !exists {
		class = volumespec.Class{Storage: s.location.Storage}
	}
	return binding.DiskParameters(class, s.mode(), s.location.Size)
}

func (s *subject) mode() volumespec.DiskMode {
	if s.owner == nil || s.v.ClaimOf(s.owner) == nil {
		return volumespec.DiskExclusive
	}
	return binding.DiskMode(s.v.ClaimOf(s.owner).Spec.Access, s.location.External)
}

// driverTask returns the ID of the task with the node role on a node, or "" unless exactly one is running.
func (s *subject) driverTask(nodeID string) (id string) {
	for t := range s.v.TasksOfNode(nodeID) {
		if t.Status.State != taskstate.Running || !s.v.CSIOf(t.ServiceID, t.Revision).Provides(s.location.Plugin, runspec.CSINode) {
			continue
		}
		if id != "" { // the older one may still serve the mounts
			return ""
		}
		id = t.ID
	}
	return id
}

// isDirect reports whether the driver is known to have no attach step.
func isDirect(v *state.View, nodeID, plugin string) bool {
	if controller := v.ControllerOf(plugin); controller != nil {
		return !controller.CanAttach
	}
	return query.Deref(v.PluginOn(nodeID, plugin).Node).Standalone
}

// note returns what a node remembers of the disk. The target of an operation belongs in the trash until that has switched.
func (s *subject) note(a state.DiskAttachment) volumerpc.DiskNote {
	p := cmp.Or(s.volume, &state.PersistentVolume{Name: s.disk.Name, Phase: volumespec.Trashed})
	return volumerpc.DiskNote{Label: binding.Label(s.v, p), NodeHandle: a.NodeHandle}
}
