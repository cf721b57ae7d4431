package control

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// ErrStopping marks a refusal that ends when tasks that were asked to stop have stopped.
var ErrStopping = errors.New("retry when it has stopped")

// ErrOperation marks a refusal that ends with the operation that has the volume.
var ErrOperation = errors.New("an operation is in progress")

// ErrSettingAside marks a refusal that ends when a node has set aside the data of a removed volume.
var ErrSettingAside = errors.New("the volume is being set aside")

// markedError adds one of those marks to a refusal, without changing its message.
type markedError struct {
	error
	mark error
}

func (e markedError) Unwrap() []error { return []error{e.error, e.mark} }

func errInUse(ref string, services []*state.Service) error {
	var names []string
	for _, s := range services {
		names = append(names, s.Spec.Name)
	}
	return apierr.Conflict("volume %s is in use by service %s; remove the service first", ref, strings.Join(names, ", "))
}

func errOperation(v *state.View, p *state.PersistentVolume) error {
	return markedError{apierr.Conflict(`volume %s has an operation in progress; wait for it, or run "shoal volume operation cancel %s"`,
		query.VolumeRef(v, p), p.Operation), ErrOperation}
}

// ErrCompeting refuses to use a volume that has competing copies.
func ErrCompeting(v *state.View, p *state.PersistentVolume) error {
	return apierr.Conflict(`volume %s has competing copies (%s); choose one first, such as with "shoal volume rebind %s --keep"`,
		p.Name, volumeRefs(v, append(binding.Competitors(v, p), p)), query.VolumeRef(v, p))
}

// checkIdle refuses to take away a volume that an operation or a reachable task still has.
func checkIdle(v *state.View, p *state.PersistentVolume) error {
	if p.Operation != "" {
		return errOperation(v, p)
	}
	for t := range v.TasksOfVolume(p.ID) {
		if !binding.Down(v.Node(t.NodeID)) {
			refusal := apierr.Conflict("volume %s is in use by task %s; retry when it has stopped", query.VolumeRef(v, p), query.TaskName(v, t))
			return markedError{refusal, ErrStopping}
		}
	}
	return nil
}

// PlanVolumeRemoval moves a volume to the trash, or with purge deletes it, also from the
// trash. The name of a claim removes the claim with all its volumes.
func PlanVolumeRemoval(v *state.View, ref string, purge bool, now time.Time) ([]state.Change, error) {
	policy := volumespec.ReclaimTrash
	if purge {
		policy = volumespec.ReclaimDelete
	}
	if changes := abandonDeletion(v, v.PersistentVolume(ref)); purge && changes != nil {
		return changes, nil
	}
	if c := v.VolumeClaim(ref); c != nil {
		return PlanClaimRemoval(v, c, policy, now)
	}
	p, err := query.FindVolume(v, ref)
	if purge && errdefs.IsNotFound(err) {
		if p, trashErr := query.FindTrashedVolume(v, ref); !errdefs.IsNotFound(trashErr) {
			if trashErr != nil {
				return nil, trashErr
			}
			return []state.Change{Reclaim(p, policy, nil, "removed", now)}, nil
		}
	}
	if err != nil {
		return nil, err
	}
	if c := v.ClaimOf(p); c != nil && p.Replica == "" {
		return PlanClaimRemoval(v, c, policy, now)
	}
	if services := binding.Services(v, p); len(services) > 0 {
		return nil, errInUse(query.VolumeRef(v, p), services)
	}
	return []state.Change{Reclaim(p, policy, nil, "removed", now)}, checkIdle(v, p)
}

// PlanVolumeUndelete takes a volume out of the trash, with its claim if that was removed too.
func PlanVolumeUndelete(v *state.View, ref, as, claimID string) ([]state.Change, error) {
	p, err := query.FindVolumeToUndelete(v, ref, as)
	if err != nil {
		return nil, err
	}
	next := *p
	next.SetPhase(volumespec.Ready, "")
	next.DeleteAt, next.Claim = time.Time{}, nil
	if p.Replica != "" && p.Claim == nil && v.VolumeClaim(p.Name) != nil {
		next.Slots = nil // the claim identifies the replica, and on_scale_down would trash it again
	}
	if as != "" && as != p.Name {
		if !p.Inactive || p.Location.External && p.Location.Traits().Plain {
			return nil, errNotSetAside(v, p)
		}
		if namesReplica(v, as) {
			return nil, apierr.Invalid(`%s names a replica of a claim: undelete the volume under another name, and run `+
				`"shoal volume rebind NAME --to %[1]s" once the claim exists`, as)
		}
		next.Name, next.Slots, next.Replica, next.Claimed = as, nil, "", false
		next.BackupAt, next.Backups = time.Time{}, state.BackupRecord{} // its backups have the old name
		next.Location.EngineName = binding.NewLocation(p.Location.ID, as, "", p.Location.Storage, 0).EngineName
	}
	if lost := lostVolumeFor(v, &next); lost != nil {
		return replaceLost(lost, &next), nil
	}
	if err := checkNameFree(v, &next); err != nil {
		return nil, err
	}
	if !next.Claimed || v.VolumeClaim(next.Name) != nil {
		return []state.Change{state.Put(&next)}, nil
	}
	if p.Claim == nil {
		next.Claimed = false
		return []state.Change{state.Put(&next)}, nil
	}
	spec := *p.Claim
	spec.OnDelete = "" // or it would be removed again at once
	return []state.Change{state.Put(&next), state.Put(&state.VolumeClaim{ID: claimID, Spec: spec})}, resolveClass(v, &spec)
}

func errNotSetAside(v *state.View, p *state.PersistentVolume) error {
	refusal := apierr.Conflict("volume %s cannot be renamed until node %s has set it aside", p.Name, binding.Hostname(v, p))
	isOnLostNode := p.Location.Driver.Local() && binding.Down(v.Node(p.Location.NodeID))
	if p.Inactive || isOnLostNode {
		return refusal
	}
	return markedError{refusal, ErrSettingAside}
}

// namesReplica reports whether a name has the form CLAIM.REPLICA, for a claim that exists or is in the trash.
func namesReplica(v *state.View, name string) bool {
	claim := strings.TrimSuffix(name, path.Ext(name))
	if claim == name {
		return false
	}
	hasReplica := func(p *state.PersistentVolume) bool { return p.Replica != "" }
	isPerReplica := query.Deref(v.VolumeClaim(claim)).Spec.Per == volumespec.PerReplica
	_, err := strconv.Atoi(name[len(claim)+1:])
	return err == nil && (isPerReplica || slices.ContainsFunc(slices.Collect(v.VolumesNamed(claim)), hasReplica))
}

// lostVolumeFor returns the volume without data whose place p can take, or nil.
func lostVolumeFor(v *state.View, p *state.PersistentVolume) (found *state.PersistentVolume) {
	for o := range v.VolumesNamed(p.Name) {
		if !o.Live() || o.Replica != p.Replica {
			continue
		}
		empty := o.Location.ID == "" || o.Phase == volumespec.Lost && o.Reason == state.VolumeMissing
		if found != nil || !empty || o.Operation != "" {
			return nil
		}
		found = o
	}
	return found
}

func replaceLost(lost, with *state.PersistentVolume) []state.Change {
	next, _ := binding.Replace(lost, with.Location, with.Hostname, "", "", time.Time{})
	next.Inactive = with.Inactive
	return []state.Change{state.Put(next), state.Delete(state.KindPersistentVolume, with.ID)}
}

// checkNameFree refuses a volume that would compete with a live one for its tasks. Only the
// replicas of a claim, and plain volumes on different nodes for different slots, can share a name.
func checkNameFree(v *state.View, p *state.PersistentVolume) error {
	for o := range v.VolumesNamed(p.Name) {
		replicas := o.Replica != "" && p.Replica != "" && o.Replica != p.Replica
		copies := !o.Claimed && len(p.Slots) > 0 && o.Location.NodeID != p.Location.NodeID && !sharesSlot(v, p)
		if o.Live() && !replicas && !copies {
			return apierr.Conflict("volume %s already exists; choose another name, for undelete with --as", query.VolumeRef(v, o))
		}
	}
	return nil
}

func sharesSlot(v *state.View, p *state.PersistentVolume) bool {
	for _, slot := range p.Slots {
		if v.VolumeOfSlot(p.Name, slot) != nil {
			return true
		}
	}
	return false
}

// PlanVolumeResize grows a claim with its volumes, or a single volume.
func PlanVolumeResize(v *state.View, ref string, size int64) ([]state.Change, error) {
	c := v.VolumeClaim(ref)
	if c == nil {
		p, err := query.FindVolume(v, ref)
		if err != nil {
			return nil, err
		}
		if c = v.ClaimOf(p); c == nil || p.Replica != "" {
			return resizeOne(v, ref, p, size)
		}
	}
	if size < c.Spec.Size && withdrawGrowth(v, v.VolumesOfClaim(c.Spec.Name), size) == nil {
		return nil, errShrink(ref, c.Spec.Size, size)
	}
	if size == c.Spec.Size {
		return retryGrowth(v, v.VolumesOfClaim(c.Spec.Name)), nil
	}
	spec := c.Spec
	spec.Size = size
	return PlanClaimUpdate(v, c, spec)
}

func resizeOne(v *state.View, ref string, p *state.PersistentVolume, size int64) ([]state.Change, error) {
	if v.ClaimOf(p) == nil && p.Location.Traits().Plain {
		return nil, apierr.Invalid(`volume %s has no claim, and so no size; add one with "shoal volume create --size SIZE %s"`, ref, p.Name)
	}
	volumes := []*state.PersistentVolume{p}
	if size >= p.Location.Size {
		changes, err := grow(v, volumes, size)
		return append(changes, retryGrowth(v, volumes)...), err
	}
	if changes := withdrawGrowth(v, volumes, size); changes != nil {
		return changes, nil
	}
	return nil, errShrink(ref, p.Location.Size, size)
}

// PlanVolumeRegister returns the record of an existing directory. Without a class, it is
// bound only by its name.
func PlanVolumeRegister(v *state.View, id string, r volumespec.Register) (*state.PersistentVolume, error) {
	class, ok := v.VolumeClass(cmp.Or(r.Class, volumespec.DefaultClass))
	switch {
	case !ok:
		return nil, apierr.Invalid(`unknown class %q; "shoal volume class ls" lists the classes`, r.Class)
	case !class.Traits().Registrable:
		return nil, apierr.Invalid("class %s has driver %s; only directory and shared classes can register a path", class.Name, class.Driver)
	case r.Disk != nil:
		return nil, apierr.Invalid("context and topology are allowed only for a class with the driver csi")
	case class.Driver.Local() == (r.Node == ""):
		return nil, apierr.Invalid("node is required for a directory class, and not allowed for a shared one")
	}
	p := &state.PersistentVolume{ID: id, Name: r.Name, Phase: volumespec.Ready, Class: r.Class, Available: true}
	p.Location = binding.NewLocation(binding.DeriveID(id), r.Name, "", volumespec.Storage{Driver: class.Driver, Path: r.Path}, r.Size)
	p.Location.External = true
	if r.Node != "" {
		n, err := query.FindNode(v, r.Node)
		if err != nil {
			return nil, err
		}
		p.Location.NodeID, p.Hostname = n.ID, n.Description.Hostname
	}
	for o := range v.PersistentVolumes("") {
		if l := o.Location; o.Live() && l.External && l.Path == r.Path && (!l.Driver.Local() || l.NodeID == p.Location.NodeID) {
			return nil, apierr.Conflict("path %s is already registered as volume %s", r.Path, query.VolumeRef(v, o))
		}
	}
	return p, checkNameFree(v, p)
}
