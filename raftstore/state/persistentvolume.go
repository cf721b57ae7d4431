package state

import (
	"iter"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

// KindPersistentVolume is the kind of PersistentVolume.
const KindPersistentVolume Kind = "persistentvolume"

// PersistentVolume records where data is. It outlives tasks, services and stacks. Plain
// volumes with one name may exist on several nodes, and each has its own record.
type PersistentVolume struct {
	ID string
	swarm.Meta
	Name     string // the source of mounts
	Phase    volumespec.Phase
	Location volumespec.Location // without an ID until a task is placed
	Hostname string              `json:",omitempty"` // of the node, which may have been removed
	// Inactive means that the node has set the data aside, or has yet to activate it.
	Inactive bool   `json:",omitempty"`
	Message  string `json:",omitempty"` // why it is lost or trashed
	Class    string `json:",omitempty"`
	// Claimed binds it to the claim called Name, and Replica to a slot number or, for
	// global services, a node ID.
	Claimed   bool     `json:",omitempty"`
	Replica   string   `json:",omitempty"`
	Available bool     `json:",omitempty"` // pre-registered: any matching claim may bind it
	Slots     []string `json:",omitempty"` // SERVICE.SLOT, sorted
	// Claim is the removed claim of a trashed volume, which undelete recreates.
	Claim *volumespec.Claim `json:",omitempty"`

	Reclaim   volumespec.Reclaim `json:",omitempty"`
	TrashTime time.Duration      `json:",omitempty"`
	DeleteAt  time.Time          `json:",omitzero"`  // zero: it stays in the trash
	Growing   bool               `json:",omitempty"` // the node has yet to apply Location.Size
	Alert     int                `json:",omitempty"` // percentage of the size exceeded: 80 or 95
	IdleSince time.Time          `json:",omitzero"`
	BackupAt  time.Time          `json:",omitzero"`

	// Operation is the ID of the operation in progress. While it sets Held, the tasks
	// are stopped and no new ones are placed.
	Operation string `json:",omitempty"`
	Held      bool   `json:",omitempty"`
	// History is nil until a service writes to the volume.
	History *DataHistory `json:",omitempty" level:"6"`
	// Ordinal means that Replica is the slot number minus one.
	Ordinal bool `json:",omitempty"`
	// ChosenEpoch is the recovery epoch in which a user chose this data. In that epoch, the
	// volume does not wait for View.AwaitedNodes.
	ChosenEpoch uint64 `json:",omitempty"`
	// Reason classifies Message.
	Reason VolumeReason `json:",omitempty"`

	// Lease may be outdated: read it with View.LeaseOf.
	Lease *VolumeLease `json:",omitempty"`
	// FailoverProblem is why the volume would not fail over. Read it with View.FailoverProblem.
	FailoverProblem string                     `json:",omitempty"`
	LastFailover    *volumespec.FailoverRecord `json:",omitempty"`
	Backups         BackupRecord               `json:",omitzero"`

	// FailoverFix is what ends FailoverProblem, if that does not say so.
	FailoverFix string `json:",omitempty"`
	// DrainedLocation is the ID of the location whose node was drained while it was reachable.
	// Only a standby copy that has all of its writes may replace it automatically.
	DrainedLocation string      `json:",omitempty"`
	LongPauses      *LongPauses `json:",omitempty"`
	// Fence may be outdated: read it with View.FenceOf.
	Fence *VolumeFence `json:",omitempty"`

	// Target is the container path at which its slots have had it as an anonymous volume.
	Target string `json:",omitempty" level:"6"`
	// HostPath is the source of the bind mounts that use it, also after the data has moved from there.
	HostPath string `json:",omitempty" level:"6"`
	// Unchanged means that no task has written to that directory since it got its record.
	Unchanged bool `json:",omitempty" level:"6"`
	// PrivateTo are the names of the services whose image expects to have the files to itself, sorted.
	PrivateTo []string `json:",omitempty" level:"6"`
	// Database names the kind of database that one of those is.
	Database string `json:",omitempty" level:"6"`
	// ChecksReplicas is false while all its slots are from a release that let the replicas of any image share it.
	ChecksReplicas bool `json:",omitempty" level:"6"`
	// LeftOut means that its last services have turned its backups off. It applies while it has none.
	LeftOut bool `json:",omitempty" level:"6"`
}

// LongPauses describes the scheduled copies of a volume since the last one that paused its writers only briefly.
type LongPauses struct {
	Count int
	Last  time.Duration // of the latest copy, even if that one is not counted
	Bytes int64         // the size of the data then
}

// VolumeReason classifies the message of a volume, so that no decision depends on its wording.
type VolumeReason string

// The reasons. A volume without a message has none.
const (
	VolumeMissing  VolumeReason = "missing"   // its node has no data
	VolumeReplaced VolumeReason = "replaced"  // its node has other data under its name
	VolumeSetAside VolumeReason = "set-aside" // its data was set aside after the cluster's backup
)

// SetPhase changes the phase and the message, and clears the reason of the previous message.
func (p *PersistentVolume) SetPhase(phase volumespec.Phase, message string) {
	p.Phase, p.Message, p.Reason = phase, message, ""
}

// TaskVolume is a volume that the scheduler bound for a task.
type TaskVolume struct {
	Source     string // of the mount, with templates expanded
	VolumeID   string
	LocationID string // the task is replaced when the volume has another
	ReadOnly   bool   `json:",omitempty"`
	Exclusive  bool   `json:",omitempty"` // see assignment.Volume
	Leased     bool   `json:",omitempty"` // see assignment.Volume

	// See assignment.Volume for these.
	Target         string `json:",omitempty" level:"6"`
	Private        bool   `json:",omitempty" level:"6"`
	ChecksReplicas bool   `json:",omitempty" level:"6"`
}

// Kind implements Object.
func (*PersistentVolume) Kind() Kind { return KindPersistentVolume }

// Key implements Object.
func (p *PersistentVolume) Key() string { return p.ID }

func (p *PersistentVolume) meta() *swarm.Meta { return &p.Meta }

// Live reports whether tasks can be bound to the volume.
func (p *PersistentVolume) Live() bool {
	return p.Phase != volumespec.Trashed && p.Phase != volumespec.Deleting
}

// Positions of the indexes in the table, after byName.
const (
	volumeByNode = iota + 1
	volumeBySlot
	volumeAvailable
	volumeByDisk
	volumeByAnonymousSlot
	volumeByAnonymousService
)

func persistentVolumeKind() kindSpec[*PersistentVolume] {
	return kindSpec[*PersistentVolume]{
		lowDisk: allowCreate,
		name:    func(p *PersistentVolume) string { return p.Name },
		indexes: []index[*PersistentVolume]{
			newIndex(func(p *PersistentVolume) (string, bool) { return p.Name, true }, nil),
			newIndex(func(p *PersistentVolume) (string, bool) { return p.Location.NodeID, true }, nil),
			newMultiIndex(func(p *PersistentVolume, yield func(string)) {
				for _, slot := range p.Slots {
					if p.Live() {
						yield(p.Name + "/" + slot)
					}
				}
			}),
			newIndex(func(p *PersistentVolume) (string, bool) { return p.Class, p.Available && p.Live() }, nil),
			newIndex(func(p *PersistentVolume) (string, bool) { return p.Location.ID, p.Location.Traits().Attachable }, nil),
			newMultiIndex(anonymousSlots),
			newMultiIndex(anonymousServices),
		},
	}
}

func anonymousSlots(p *PersistentVolume, yield func(string)) {
	if p.Target == "" || !p.Live() {
		return
	}
	for _, slot := range p.Slots {
		yield(slot)
	}
}

func anonymousServices(p *PersistentVolume, yield func(string)) {
	var seen []string
	anonymousSlots(p, func(slot string) {
		if service := strings.TrimSuffix(slot, path.Ext(slot)); !slices.Contains(seen, service) {
			seen = append(seen, service)
			yield(service)
		}
	})
}

// AnonymousVolumesOfSlot yields the live volumes with a Target that SERVICE.SLOT is bound to.
func (v *View) AnonymousVolumesOfSlot(slot string) iter.Seq[*PersistentVolume] {
	return indexEqual(v.tables.persistentVolumes.indexes[volumeByAnonymousSlot], slot)
}

// AnonymousVolumesOfService yields the live volumes with a Target that any slot of the named service is bound to.
func (v *View) AnonymousVolumesOfService(name string) iter.Seq[*PersistentVolume] {
	return indexEqual(v.tables.persistentVolumes.indexes[volumeByAnonymousService], name)
}

// PersistentVolume returns the volume with this ID, or nil.
func (v *View) PersistentVolume(id string) *PersistentVolume {
	return tableGet(v.tables.persistentVolumes, id)
}

// PersistentVolumes yields the volumes whose ID begins with prefix.
func (v *View) PersistentVolumes(prefix string) iter.Seq[*PersistentVolume] {
	return tablePrefix(v.tables.persistentVolumes, prefix)
}

// VolumesNamed yields the volumes with this name, including trashed ones.
func (v *View) VolumesNamed(name string) iter.Seq[*PersistentVolume] {
	return indexEqual(v.tables.persistentVolumes.indexes[byName], name)
}

// VolumesOfNode yields the volumes whose location has this node ID, which may be empty.
func (v *View) VolumesOfNode(nodeID string) iter.Seq[*PersistentVolume] {
	return indexEqual(v.tables.persistentVolumes.indexes[volumeByNode], nodeID)
}

// VolumeOfSlot returns the live volume with this name that SERVICE.SLOT is bound to, or nil.
func (v *View) VolumeOfSlot(name, slot string) *PersistentVolume {
	return first(v.VolumesOfSlot(name, slot))
}

// VolumesOfSlot yields the live volumes with this name that SERVICE.SLOT is bound to. There
// are several only while copies compete.
func (v *View) VolumesOfSlot(name, slot string) iter.Seq[*PersistentVolume] {
	return indexEqual(v.tables.persistentVolumes.indexes[volumeBySlot], name+"/"+slot)
}

// AvailableVolumes yields the pre-registered volumes of a class that no claim has bound.
func (v *View) AvailableVolumes(class string) iter.Seq[*PersistentVolume] {
	return indexEqual(v.tables.persistentVolumes.indexes[volumeAvailable], class)
}

// TasksOfVolume yields the tasks that have not ended and are bound to a volume.
func (v *View) TasksOfVolume(id string) iter.Seq[*Task] {
	return indexEqual(v.tables.tasks.indexes[byVolume], id)
}

// VolumeHasTasks reports whether TasksOfVolume yields any task.
func (v *View) VolumeHasTasks(p *PersistentVolume) bool { return first(v.TasksOfVolume(p.ID)) != nil }

func taskVolumes(t *Task, yield func(string)) {
	if t.Status.State.Terminal() {
		return
	}
	for _, tv := range t.Volumes {
		yield(tv.VolumeID)
	}
}

// ServicesMounting yields the services whose spec has a volume or cluster mount with this source.
func (v *View) ServicesMounting(source string) iter.Seq[*Service] {
	return indexEqual(v.tables.services.indexes[serviceByVolume], source)
}

func serviceVolumes(s *Service, yield func(string)) {
	c := s.Spec.TaskTemplate.ContainerSpec
	if c == nil {
		return
	}
	var seen []string
	for _, m := range c.Mounts {
		if (m.Type == mount.TypeVolume || m.Type == mount.TypeCluster) && m.Source != "" && !slices.Contains(seen, m.Source) {
			seen = append(seen, m.Source)
			yield(m.Source)
		}
	}
}

// VolumeNodeIDs yields the distinct node IDs of all volumes, including those of removed nodes.
func (v *View) VolumeNodeIDs() iter.Seq[string] {
	return indexDistinct(v.tables.persistentVolumes.indexes[volumeByNode])
}
