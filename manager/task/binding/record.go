package binding

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/id"
	"shoal/raftstore/state"
)

// DeriveID returns an ID that depends only on its arguments, which keeps plans pure.
func DeriveID(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return id.Base36(sum[:16], id.Length)
}

// NewLocation returns a location for the volume called name. A plain volume keeps that
// name in the engine. Others get a unique one, so that no plain volume can shadow them.
func NewLocation(id, name, nodeID string, s volumespec.Storage, size int64) volumespec.Location {
	l := volumespec.Location{ID: id, NodeID: nodeID, Storage: s, EngineName: name, Size: size}
	if !s.Traits().Plain {
		l.EngineName += "-" + id[max(len(id)-8, 0):]
	}
	return l
}

// NewVolume returns a volume of a claim that has no location yet.
func NewVolume(v *state.View, id string, claim *state.VolumeClaim, replica string) *state.PersistentVolume {
	return Claimed(v, &state.PersistentVolume{ID: id, Phase: volumespec.Pending}, claim, replica)
}

// Claimed returns a copy of p that is bound to a claim.
func Claimed(v *state.View, p *state.PersistentVolume, claim *state.VolumeClaim, replica string) *state.PersistentVolume {
	class, _ := v.VolumeClass(claim.Spec.Class)
	next := *p
	next.Name, next.Claimed, next.Available, next.Replica = claim.Spec.Name, true, false, replica
	next.Ordinal = p.Ordinal && p.Replica == replica
	next.Class, next.Reclaim, next.TrashTime = class.Name, class.Reclaim, class.TrashTime
	if next.Location.ID != "" && claim.Spec.Size > next.Location.Size {
		next.Location.Size, next.Growing = claim.Spec.Size, next.Location.Traits().Preallocated
	}
	return &next
}

// Expiry returns when a volume that is trashed now is deleted.
func Expiry(p *state.PersistentVolume, now time.Time) time.Time {
	return now.Add(cmp.Or(p.TrashTime, volumespec.TrashTime)).UTC().Round(0)
}

// ReplacedExpiry is Expiry for data that is replaced. It is zero if the node is down: its
// copy may have the only recent writes, and may come back much later.
func ReplacedExpiry(v *state.View, p *state.PersistentVolume, now time.Time) time.Time {
	if p.Location.Driver.Local() && Down(v.Node(p.Location.NodeID)) {
		return time.Time{}
	}
	return Expiry(p, now)
}

// TrashStandby moves the complete standby copy of a volume to the trash, so that no refresh
// overwrites it with other data. It stays there if it may be the only copy.
func TrashStandby(v *state.View, p *state.PersistentVolume, now time.Time) []state.Change {
	for s := range v.VolumeSnapshots(p.ID) {
		if !s.Standby || s.TakenAt.IsZero() {
			continue
		}
		deleteAt := ReplacedExpiry(v, p, now)
		if p.Phase == volumespec.Lost {
			deleteAt = time.Time{}
		}
		return []state.Change{state.Delete(state.KindVolumeSnapshot, s.Key()), state.Put(TrashedStandby(v, p, s, deleteAt))}
	}
	return nil
}

// TrashedStandby returns the record of a standby copy of p in the trash.
func TrashedStandby(v *state.View, p *state.PersistentVolume, s *state.VolumeSnapshot, deleteAt time.Time) *state.PersistentVolume {
	trashed := Trash(p, "the standby copy of "+s.TakenAt.UTC().Format(time.RFC3339), deleteAt)
	trashed.ID, trashed.Location, trashed.Inactive, trashed.Slots = DeriveID("standby", s.Location.ID), s.Location, true, nil
	if n := v.Node(s.Location.NodeID); n != nil {
		trashed.Hostname = n.Description.Hostname
	}
	return trashed
}

// Trash returns a copy of p in the trash. It keeps its slots for undelete.
func Trash(p *state.PersistentVolume, reason string, deleteAt time.Time) *state.PersistentVolume {
	next := *p
	next.SetPhase(volumespec.Trashed, reason)
	next.DeleteAt, next.Lease, next.LastFailover = deleteAt, nil, nil
	next.Fence = nil
	next.Operation, next.Held, next.Alert, next.Growing = "", false, 0, false
	if p.Phase == volumespec.Lost {
		next.Location.Identity = "" // whatever has taken its name is set aside instead
	}
	return &next
}

// Replace gives a volume other data, which its node has yet to activate. The previous
// data, if there is any, goes to the trash as a separate volume.
func Replace(p *state.PersistentVolume, to volumespec.Location, hostname, trashID, reason string, deleteAt time.Time) (next, trashed *state.PersistentVolume) {
	if p.Location.ID != "" {
		trashed = Trash(p, reason, deleteAt)
		trashed.ID, trashed.Slots = trashID, nil
	}
	replaced := *p
	replaced.SetPhase(volumespec.Ready, "")
	replaced.Location, replaced.Hostname, replaced.Inactive = to, hostname, true
	replaced.Alert, replaced.Growing = 0, false
	return &replaced, trashed
}

// Emptied is Replace with a volume that is created wherever its next task is placed.
func Emptied(p *state.PersistentVolume, trashID, reason string, deleteAt time.Time) (next, trashed *state.PersistentVolume) {
	next, trashed = Replace(p, volumespec.Location{}, "", trashID, reason, deleteAt)
	next.Phase, next.Inactive = volumespec.Pending, false
	next.Backups = state.BackupRecord{} // backups of the new data must not age out those of the old
	return next, trashed
}

// Discard returns a record that has a location deleted from its node.
func Discard(id, name string, l volumespec.Location) *state.PersistentVolume {
	return &state.PersistentVolume{ID: id, Name: name, Phase: volumespec.Deleting, Location: l, Inactive: true}
}

// Copies returns the live volumes with a name that no claim has bound.
func Copies(v *state.View, name string) (copies []*state.PersistentVolume) {
	for p := range v.VolumesNamed(name) {
		if p.Live() && !p.Claimed {
			copies = append(copies, p)
		}
	}
	return copies
}

// WithSlot returns a copy of p to which SERVICE.SLOT is bound.
func WithSlot(p *state.PersistentVolume, slot string) *state.PersistentVolume {
	next := *p
	if i, found := slices.BinarySearch(p.Slots, slot); !found {
		next.Slots = slices.Insert(slices.Clone(p.Slots), i, slot)
	}
	return &next
}

// WithoutSlot reverses WithSlot.
func WithoutSlot(p *state.PersistentVolume, slot string) *state.PersistentVolume {
	next := *p
	next.Slots = slices.DeleteFunc(slices.Clone(p.Slots), func(s string) bool { return s == slot })
	return &next
}

// Label returns what a node stores with the data of p.
func Label(v *state.View, p *state.PersistentVolume) volumerpc.Label {
	c := v.Cluster()
	label := volumerpc.Label{
		ClusterID: c.ID, Epoch: c.Era, VolumeID: p.ID, Name: p.Name, Replica: p.Replica, Ordinal: p.Ordinal, Slots: p.Slots, Trashed: !p.Live(),
		Target: p.Target, HostPath: p.HostPath, InPlace: p.Location.Driver == volumespec.Host,
	}
	if p.Location.Traits().Plain && p.Location.EngineName != p.Name {
		label.EngineName = p.Location.EngineName
	}
	return label
}

// SwitchClass returns a volume that has been moved to a class, and the change of its claim. The
// other volumes of the claim stay where they are.
func SwitchClass(v *state.View, p *state.PersistentVolume, className string) (*state.PersistentVolume, []state.Change) {
	claim := v.ClaimOf(p)
	if _, exists := v.VolumeClass(className); !exists || claim == nil { // both can be removed during the move
		return p, nil
	}
	next := *claim
	next.Spec.Class = className
	next.Spec.Size = max(next.Spec.Size, p.Location.Size)
	moved := Claimed(v, p, &next, p.Replica)
	moved.LongPauses = nil
	return moved, []state.Change{state.Put(&next)}
}
