package control

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// PlanVolumeRebind changes which data the tasks of a volume use. id names the trashed
// volume that it may create.
func PlanVolumeRebind(v *state.View, ref string, r volumespec.Rebind, id string, now time.Time) ([]state.Change, error) {
	if chosen := slices.DeleteFunc([]bool{r.Empty, r.Keep, r.NodeOff, r.To != "", r.Slot != ""}, func(set bool) bool { return !set }); len(chosen) != 1 {
		return nil, apierr.Invalid("specify exactly one of --empty, --keep, --node-off, --to and --slot")
	}
	p, err := query.FindVolume(v, ref)
	if trashed, _ := query.FindTrashedVolume(v, ref); r.NodeOff && errdefs.IsNotFound(err) && trashed != nil {
		return declareOff(v, trashed, now)
	}
	switch {
	case err != nil:
		return nil, err
	case r.NodeOff:
		return declareOff(v, p, now)
	case p.Operation != "":
		return nil, errOperation(v, p)
	case !r.Keep && len(binding.Competitors(v, p)) > 0:
		return nil, ErrCompeting(v, p)
	case r.Empty:
		return startEmpty(v, p, id, now)
	case r.Keep:
		return keepCopy(v, p, now)
	case r.Slot != "":
		return bindToSlot(v, p, r.Slot)
	}
	return bindToClaim(v, p, r.To)
}

func startEmpty(v *state.View, p *state.PersistentVolume, trashID string, now time.Time) ([]state.Change, error) {
	for t := range v.TasksOfVolume(p.ID) {
		if t.Status.State == taskstate.Running && t.Desired <= taskstate.Complete && p.Phase != volumespec.Lost && !binding.Down(v.Node(t.NodeID)) {
			return nil, apierr.Conflict("volume %s is in use by running task %s; scale its service to 0 first", query.VolumeRef(v, p), query.TaskName(v, t))
		}
	}
	next, trashed := binding.Emptied(p, trashID, "replaced by an empty volume", binding.ReplacedExpiry(v, p, now))
	changes := append(binding.TrashStandby(v, p, now), state.Put(next))
	if trashed != nil {
		changes = append(changes, state.Put(trashed))
	}
	return changes, nil
}

// keepCopy accepts what a lost volume's node has now, and gives the copy to a task that
// could not choose between several, or that waits for other nodes.
func keepCopy(v *state.View, p *state.PersistentVolume, now time.Time) ([]state.Change, error) {
	next := *p
	next.ChosenEpoch = v.Cluster().Era
	competes, lost := len(binding.Competitors(v, p)) > 0, p.Phase == volumespec.Lost
	switch {
	case p.Location.ID == "" && competes, lost && !p.Inactive && (competes || p.Reason != state.VolumeReplaced):
		return nil, apierr.Conflict(`node %s has no data for volume %s; put it back, or use "shoal volume restore" or --empty`,
			binding.Hostname(v, p), p.Name)
	case competes:
		return PlanCopyChoice(v, &next, now)
	case lost:
		next.SetPhase(volumespec.Ready, "")
		if !p.Inactive {
			next.Location.Identity = ""
		}
		return append(binding.TrashStandby(v, p, now), state.Put(&next)), nil
	case binding.Unverified(v, p):
		next.ChosenEpoch = v.Cluster().Era // the store refuses it below its level
		return []state.Change{state.Put(&next)}, nil
	}
	for t := range v.TasksPending() {
		r := binding.Resolve(v, t)
		if t.Desired <= taskstate.Complete && r != nil && r.Conflict != nil && r.Conflict.Cause == binding.Ambiguous && slices.Contains(r.Conflict.Volumes, p) {
			return []state.Change{state.Put(binding.WithSlot(p, r.Slot()))}, nil
		}
	}
	return nil, apierr.Conflict(`volume %s is not lost, and no task is waiting for a choice between its copies; see "shoal why SERVICE"`, query.VolumeRef(v, p))
}

// PlanCopyChoice makes the data of keep that of the volume for which it competes. The other
// copies stay in the trash until a user deletes them, because they may have other writes.
func PlanCopyChoice(v *state.View, keep *state.PersistentVolume, now time.Time) (changes []state.Change, _ error) {
	copies := append(binding.Competitors(v, keep), keep)
	// The oldest record is the one that tasks, snapshots and releases refer to.
	original := slices.MinFunc(copies, func(a, b *state.PersistentVolume) int { return a.CreatedAt.Compare(b.CreatedAt) })
	for _, p := range copies {
		if p.Operation != "" {
			return nil, errOperation(v, p)
		}
		if p != original {
			changes = append(changes, state.Delete(state.KindPersistentVolume, p.ID))
		}
		switch missing := p.Location.ID == "" || p.Phase == volumespec.Lost && !p.Inactive; {
		case p == keep:
		case missing:
			changes = append(changes, binding.TrashStandby(v, p, now)...)
		default:
			trashed := binding.Trash(p, "replaced by the copy on "+cmp.Or(binding.Hostname(v, keep), "shared storage"), time.Time{})
			trashed.ID, trashed.Slots = binding.DeriveID("replaced", p.ID, p.Location.ID), nil
			changes = append(changes, state.Put(trashed))
		}
	}
	next := *original
	next.Location, next.Hostname, next.Inactive, next.ChosenEpoch = keep.Location, keep.Hostname, keep.Inactive, keep.ChosenEpoch
	next.SetPhase(volumespec.Ready, "")
	next.Growing = keep.Growing
	class := classMovedTo(v, original, keep.Location)
	if class == "" {
		return append(changes, state.Put(&next)), nil
	}
	chosen, claimChanges := binding.SwitchClass(v, &next, class)
	return append(slices.Concat(changes, claimChanges), state.Put(chosen)), nil
}

// classMovedTo returns the class of a location whose storage is neither that of p nor that of its class, or "".
// A restored cluster finds one if the volume has moved to another class since the backup.
func classMovedTo(v *state.View, p *state.PersistentVolume, l volumespec.Location) string {
	holds := func(s volumespec.Storage) bool {
		return s.Driver == l.Driver && s.Path == l.Path && s.Plugin == l.Plugin
	}
	if own, _ := v.VolumeClass(p.Class); holds(own.Storage) || holds(p.Location.Storage) {
		return ""
	}
	for _, class := range v.VolumeClasses() {
		if holds(class.Storage) {
			return class.Name
		}
	}
	return ""
}

// numberedSlot matches SERVICE.REPLICA.
var numberedSlot = lazyregexp.New(`^[\w.-]{1,63}\.[1-9]\d{0,6}$`)

// bindToSlot makes a replica use this copy instead of any other.
func bindToSlot(v *state.View, p *state.PersistentVolume, slot string) ([]state.Change, error) {
	if !numberedSlot.MatchString(slot) {
		return nil, apierr.Invalid("slot %q must be a service and a replica number, such as shop_db.1", slot)
	}
	if p.Claimed {
		return nil, apierr.Conflict("volume %s is bound to a claim, which decides its replica", query.VolumeRef(v, p))
	}
	changes := []state.Change{state.Put(binding.WithSlot(p, slot))}
	old := v.VolumeOfSlot(p.Name, slot)
	if old == nil || old.ID == p.ID {
		return changes, nil
	}
	for t := range v.TasksOfVolume(old.ID) {
		// "service scale" returns while removed tasks are still stopping. They write only to the old copy.
		if !t.Status.State.Terminal() && t.Desired != taskstate.Remove {
			return nil, apierr.Conflict("volume %s is in use by task %s; scale its service to 0 first", query.VolumeRef(v, old), query.TaskName(v, t))
		}
	}
	return append(changes, state.Put(binding.WithoutSlot(old, slot))), nil
}

func declareOff(v *state.View, p *state.PersistentVolume, now time.Time) ([]state.Change, error) {
	isOff := func(nodeID string) bool {
		isHolder := nodeID == p.Location.NodeID || v.Disk(p.Location.ID).IsExclusive() && !binding.Down(v.Node(p.Location.NodeID))
		return isHolder && binding.Down(v.Node(nodeID))
	}
	detach := binding.DetachPoweredOff(v, p, isOff)
	switch {
	case detach != nil && !isOff(p.Location.NodeID): // see query.LostHolder
		return detach, nil
	case p.Location.Driver.Local():
		return nil, apierr.Conflict(`volume %s is on the disk of node %s; use "shoal volume promote", "shoal volume restore" or --empty`, p.Name, binding.Hostname(v, p))
	case p.Location.NodeID == "":
		return nil, nil
	case !binding.Down(v.Node(p.Location.NodeID)) && v.FenceOf(p) != nil:
		return nil, apierr.Conflict(`node %s is running; to continue without its fence, run "shoal volume update --failover none %s"`,
			binding.Hostname(v, p), p.Name)
	case !binding.Down(v.Node(p.Location.NodeID)):
		return nil, apierr.Conflict("node %s is running and releases volume %s when its tasks have stopped", binding.Hostname(v, p), p.Name)
	}
	return append(slices.Concat(detach, binding.EndTasksOnNode(v, p, now)), state.Put(binding.Released(p))), nil
}

func bindToClaim(v *state.View, p *state.PersistentVolume, to string) ([]state.Change, error) {
	claim, replica := v.VolumeClaim(to), ""
	if name, suffix, hasSuffix := strings.CutLast(to, "."); claim == nil && hasSuffix {
		claim = v.VolumeClaim(name)
		replica = suffix
	}
	switch {
	case claim == nil:
		return nil, apierr.NotFound("claim", to)
	case (claim.Spec.Per == volumespec.PerReplica) == (replica == ""):
		return nil, apierr.Invalid("claim %s has per: %s; use NAME.REPLICA only for per: replica", claim.Spec.Name, claim.Spec.Per)
	case p.Claimed:
		return nil, apierr.Conflict(`volume %s is bound to a claim; release it with "shoal volume claim rm"`, query.VolumeRef(v, p))
	}
	if services := binding.Services(v, p); len(services) > 0 {
		return nil, errInUse(query.VolumeRef(v, p), services)
	}
	next := binding.Claimed(v, p, claim, replica)
	next.Slots = nil
	changes := []state.Change{state.Put(next)}
	for _, o := range v.VolumesOfClaim(claim.Spec.Name) {
		if o.Replica != replica {
			continue
		}
		if o.Location.ID != "" || o.Operation != "" {
			return nil, apierr.Conflict(`claim %s already has a volume; scale its services to 0 and run "shoal volume rebind %s --empty" first`,
				to, query.VolumeRef(v, o))
		}
		changes = append(changes, state.Delete(state.KindPersistentVolume, o.ID))
	}
	return changes, checkAdoption(v, claim, p)
}
