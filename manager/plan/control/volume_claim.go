package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/go-units"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// minXFSSize is the smallest loop file that mkfs.xfs accepts, rounded up.
const minXFSSize = 320 << 20

// PlanClaimCreate creates a validated claim. An existing volume with its name is adopted
// in place, so that adding a claim to a running service keeps its data.
func PlanClaimCreate(v *state.View, id string, spec volumespec.Claim) ([]state.Change, error) {
	if v.VolumeClaim(spec.Name) != nil {
		return nil, apierr.Conflict(`claim %s already exists; change it with "shoal volume update"`, spec.Name)
	}
	if v.HasRemoteVolume(spec.Name) {
		return nil, apierr.Conflict("a Docker volume named %s already exists on remote storage, and a claim would hide its data; choose another name", spec.Name)
	}
	if err := cmp.Or(resolveClass(v, &spec), checkNewFailover(v, &spec)); err != nil {
		return nil, err
	}
	claim := &state.VolumeClaim{ID: id, Spec: spec}
	changes, err := adoptCopies(v, claim)
	return append(changes, state.Put(claim)), err
}

func resolveClass(v *state.View, spec *volumespec.Claim) error {
	class, ok := v.VolumeClass(spec.Class)
	if !ok {
		return apierr.At("Class", apierr.Invalid(`unknown class %q; "shoal volume class ls" lists the classes`, spec.Class))
	}
	spec.Class = class.Name
	switch {
	case class.Driver == volumespec.XFS && spec.Size < minXFSSize:
		return apierr.At("Size", apierr.Invalid("size: class %s requires a size of at least %s", class.Name, units.BytesSize(minXFSSize)))
	case class.Driver.Local() && spec.Access.IsMultiNode():
		return apierr.At("Access", apierr.Invalid(
			"access %s requires a class with shared storage, but class %s keeps data on one node; use access node or single-writer", spec.Access, class.Name))
	case !class.Driver.Local() && spec.Standby != nil:
		return apierr.At("Standby", apierr.Invalid(
			"standby requires a class that keeps data on one node, but class %s uses shared storage", class.Name))
	case spec.Topology != nil && !class.Traits().Attachable:
		return apierr.At("Topology", apierr.Invalid("topology requires a CSI class, and class %s has the driver %s; use constraints", class.Name, class.Driver))
	case class.Traits().Opaque && (spec.Snapshots != nil || spec.Owner != ""):
		return apierr.At("Class", apierr.Invalid("snapshots and owner are not available for class %s, whose plugin manages the data", class.Name))
	}
	return cmp.Or(apierr.At("Backup", resolveBackup(v, spec, class)), apierr.At("Failover", checkFailoverClass(spec, class)))
}

func resolveBackup(v *state.View, spec *volumespec.Claim, class volumespec.Class) error {
	b := spec.Backup
	hasDefaults := v.HasLevel(query.DefaultBackupLevel)
	switch {
	case b.IsOff() && !hasDefaults: // the previous release reads it as the name of a repository
		spec.Backup = nil
	case b == nil, b.IsOff():
	case b.To != "" && v.Whole().BackupRepository(b.To) == nil:
		return apierr.Invalid(`backup.to: unknown repository %q; omit it, or name one from "shoal volume repository ls"`, b.To)
	case class.Traits().Opaque:
		return apierr.Invalid("backup is not available for class %s, whose plugin manages the data", class.Name)
	case !hasDefaults && (b.To == "" || b.BackupSchedule.Validate() != nil):
		return apierr.Invalid(`backup requires to, schedule and keep until the upgrade is finalized: run "shoal cluster finalize"`)
	}
	return nil
}

func adoptCopies(v *state.View, claim *state.VolumeClaim) (changes []state.Change, err error) {
	copies := binding.Copies(v, claim.Spec.Name)
	if claim.Spec.Per == volumespec.PerReplica {
		return adoptReplicas(v, claim, copies)
	}
	used := usedCopies(v, claim.Spec.Name)
	if len(used) > 0 {
		copies = used
	}
	if len(copies) > 1 {
		problem := fmt.Sprintf(`volume %s has %d copies (%s); use per: replica, or remove all but one with "shoal volume rm"`,
			claim.Spec.Name, len(copies), volumeRefs(v, copies))
		return nil, apierr.Conflict("%s", strings.Join(append([]string{problem}, rejoinAdvice(v, used)...), "\n  "))
	}
	for _, p := range copies {
		if err := checkAdoption(v, claim, p); err != nil {
			return nil, err
		}
		changes = append(changes, state.Put(binding.Claimed(v, p, claim, "")))
	}
	return changes, nil
}

// adoptReplicas gives each replica the copy that it has. The scheduler assigns the others.
func adoptReplicas(v *state.View, claim *state.VolumeClaim, copies []*state.PersistentVolume) (changes []state.Change, err error) {
	taken := map[string]bool{}
	for _, p := range copies {
		replica := cmp.Or(p.Replica, binding.ReplicaOf(p))
		if err := checkAdoption(v, claim, p); err != nil {
			return nil, err
		}
		if replica != "" && !taken[replica] {
			taken[replica] = true
			changes = append(changes, state.Put(binding.Claimed(v, p, claim, replica)))
		}
	}
	return changes, nil
}

// checkAdoption refuses a claim that promises what existing data cannot provide.
func checkAdoption(v *state.View, claim *state.VolumeClaim, p *state.PersistentVolume) error {
	class, _ := v.VolumeClass(claim.Spec.Class)
	has := p.Location.Driver
	if has == class.Driver && class.Traits().Attachable {
		return checkDiskAdoption(v, claim, p)
	}
	if p.Location.ID == "" || has == class.Driver || class.Driver == volumespec.Directory && has.Local() {
		return nil
	}
	return apierr.Conflict(`volume %s already exists with driver %s, but class %s uses %s; copy it to a claim with another name with "shoal volume create --from"`,
		query.VolumeRef(v, p), has, class.Name, class.Driver)
}

func volumeRefs(v *state.View, volumes []*state.PersistentVolume) string {
	var refs []string
	for _, p := range volumes[:min(len(volumes), 10)] {
		refs = append(refs, query.VolumeRef(v, p))
	}
	slices.Sort(refs)
	return strings.Join(refs, ", ")
}

// PlanClaimUpdate replaces the spec of a claim. It returns no changes for an equal spec.
func PlanClaimUpdate(v *state.View, old *state.VolumeClaim, spec volumespec.Claim) ([]state.Change, error) {
	if spec.Class == "" {
		spec.Class = old.Spec.Class
	}
	if spec.Size == 0 {
		spec.Size = old.Spec.Size
	}
	if err := cmp.Or(resolveClass(v, &spec), checkNewFailover(v, &spec)); err != nil {
		return nil, err
	}
	if state.SameJSON(spec, old.Spec) {
		return nil, nil
	}
	volumes := v.VolumesOfClaim(spec.Name)
	shrinks := spec.Size < old.Spec.Size
	switch {
	case len(volumes) == 0:
	case spec.Class != old.Spec.Class && spec.Per == old.Spec.Per && isLocalClass(v, spec.Class) && volumes[0].Location.Driver.Local():
		return nil, errMoveFirst(v, volumes[0], old.Spec, spec)
	case spec.Class != old.Spec.Class || spec.Per != old.Spec.Per:
		return nil, apierr.Conflict(`class and per cannot change while claim %s has a volume; copy it to a new claim with "shoal volume create --from"`, spec.Name)
	case shrinks && withdrawGrowth(v, volumes, spec.Size) == nil:
		return nil, errShrink(spec.Name, old.Spec.Size, spec.Size)
	case spec.Access != old.Spec.Access && slices.ContainsFunc(volumes, func(p *state.PersistentVolume) bool { return mayBeMounted(v, p) }):
		return nil, apierr.Conflict("access cannot change while claim %s is mounted; scale its services to 0 first", spec.Name)
	}
	changes, err := grow(v, volumes, spec.Size)
	if shrinks {
		changes = withdrawGrowth(v, volumes, spec.Size)
	}
	next := *old
	next.Spec = spec
	return append(changes, state.Put(&next)), cmp.Or(err, checkDiskUpdate(v, spec))
}

func isLocalClass(v *state.View, name string) bool {
	class, _ := v.VolumeClass(name)
	return class.Driver.Local()
}

func errMoveFirst(v *state.View, p *state.PersistentVolume, old, wanted volumespec.Claim) error {
	command := "shoal volume move " + query.VolumeRef(v, p) + " --class " + wanted.Class
	if wanted.Size > old.Size {
		command += fmt.Sprintf(" --size %dM", wanted.Size/units.MiB)
	}
	return apierr.At("Class", apierr.Conflict("class cannot change while claim %s has a volume; keep class %s, or first run %q", old.Name, old.Class, command))
}

// CheckClassChange returns the class of spec, if a move may give a claim that class and size.
func CheckClassChange(v *state.View, old *state.VolumeClaim, spec volumespec.Claim) (volumespec.Class, error) {
	if spec.Size < old.Spec.Size {
		return volumespec.Class{}, errShrink(spec.Name, old.Spec.Size, spec.Size)
	}
	err := resolveClass(v, &spec)
	class, _ := v.VolumeClass(spec.Class)
	return class, err
}

func errShrink(name string, from, to int64) error {
	return apierr.Invalid("size: volume %s cannot shrink from %s to %s; use at least its current size", name, units.BytesSize(float64(from)), units.BytesSize(float64(to)))
}

// grow raises the size of the volumes that are smaller, if their nodes have the space.
func grow(v *state.View, volumes []*state.PersistentVolume, size int64) (changes []state.Change, err error) {
	added := map[string]int64{} // by node
	for _, p := range volumes {
		l := p.Location
		if l.ID == "" || l.Size >= size {
			continue
		}
		if p.Operation != "" && l.Traits().Preallocated {
			return nil, errOperation(v, p)
		}
		if err := checkExpansion(v, p, size); err != nil {
			return nil, err
		}
		added[l.NodeID] += size - l.Size
		if space, known := v.UnreservedSpace(l.NodeID, l.Path); p.Reserves() && known && added[l.NodeID] > space {
			return nil, apierr.Conflict(`size: node %s has only %s of unreserved space for volume %s; free some, or use "shoal volume move"`,
				binding.Hostname(v, p), units.BytesSize(float64(space)), query.VolumeRef(v, p))
		}
		next := *p
		next.Location.Size, next.Growing = size, l.Traits().Preallocated
		changes = append(changes, state.Put(&next))
	}
	return changes, nil
}

// PlanClaimRemoval removes a claim that no service uses. reclaim overrides the policy of
// its volumes, unless it is empty.
func PlanClaimRemoval(v *state.View, c *state.VolumeClaim, reclaim volumespec.Reclaim, now time.Time) ([]state.Change, error) {
	if services := binding.ClaimServices(v, c); len(services) > 0 {
		return nil, errInUse(c.Spec.Name, services)
	}
	changes := []state.Change{state.Delete(state.KindVolumeClaim, c.Key())}
	for _, p := range v.VolumesOfClaim(c.Spec.Name) {
		if err := checkIdle(v, p); err != nil {
			return nil, err
		}
		policy := reclaim
		if policy == "" {
			policy = p.Reclaim
		}
		changes = append(changes, Reclaim(p, policy, &c.Spec, "removed", now))
	}
	return changes, nil
}

// Reclaim disposes of a volume. claim is the removed claim that undelete recreates, or nil.
func Reclaim(p *state.PersistentVolume, policy volumespec.Reclaim, claim *volumespec.Claim, reason string, now time.Time) state.Change {
	if p.Location.ID == "" {
		return state.Delete(state.KindPersistentVolume, p.ID)
	}
	next := binding.Trash(p, reason, binding.Expiry(p, now))
	next.Claim = claim
	switch policy {
	case volumespec.ReclaimTrash:
	case volumespec.ReclaimDelete:
		next.Phase, next.Location = volumespec.Deleting, p.Location // with its identity, so that nothing else is deleted
	default:
		released := *p
		released.Claimed = false
		next = &released
	}
	return state.Put(next)
}
