package operation

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func checkRestore(r volumespec.Restore) error {
	switch {
	case (r.Snapshot == "") == (r.Repository == nil):
		return apierr.Invalid("set exactly one of Snapshot and Repository")
	case r.Repository == nil && (r.Backup != "" || r.From != ""):
		return apierr.Invalid("Backup and From require Repository")
	}
	return nil
}

// restoreVolume returns the volume that a restore fills, which may be a new one, and the
// node that must be used, if any.
func (pl *Planner) restoreVolume(ref string, r volumespec.Restore, backup Found) (p *state.PersistentVolume, node string, err error) {
	p, err = query.FindVolume(pl.v, ref)
	if r.Repository != nil && (errdefs.IsNotFound(err) || errdefs.IsConflict(err)) { // the latter: a claim without a volume
		name, node, _ := strings.Cut(ref, "@")
		p, err = pl.newVolume(name, strings.Contains(backup.Volume, "@"))
		return p, cmp.Or(r.Node, node), err
	}
	if err != nil {
		return nil, "", err
	}
	if l := p.Location; l.External && l.Traits().Registrable && p.Phase != volumespec.Lost && (!l.Driver.Local() || !down(pl.v, l.NodeID)) {
		return nil, "", apierr.Conflict(`volume %s is the registered directory %s, which shoal does not overwrite: restore to another name, or clone a snapshot with "shoal volume create --from"`, ref, l.Path)
	}
	if p.Location.Driver.Local() && !down(pl.v, p.Location.NodeID) {
		node = p.Location.NodeID
	}
	return p, cmp.Or(r.Node, node), pl.checkIdle(p)
}

// newVolume returns the record for a name that has no volume. A claim that is created
// later adopts it. NAME.NUMBER is a replica of NAME, unless plain is set.
func (pl *Planner) newVolume(name string, plain bool) (*state.PersistentVolume, error) {
	p := &state.PersistentVolume{ID: pl.newID(), Name: name, Phase: volumespec.Pending}
	if base, replica, ok := query.CutReplica(name); ok && pl.v.VolumeClaim(name) == nil && (!plain || pl.v.VolumeClaim(base) != nil) {
		p.Name, p.Replica, p.Class = base, replica, volumespec.DefaultClass
	}
	switch claim := pl.v.VolumeClaim(p.Name); {
	case claim == nil:
		return p, validate.VolumeName("volume name", p.Name)
	case (claim.Spec.Per == volumespec.PerReplica) != (p.Replica != ""):
		return nil, apierr.Invalid("claim %s has per: %s; use NAME.REPLICA for per: replica, and NAME otherwise", p.Name, claim.Spec.Per)
	default:
		return pl.volumeOfClaim(claim, p.Replica)
	}
}

func (pl *Planner) volumeOfClaim(claim *state.VolumeClaim, replica string) (*state.PersistentVolume, error) {
	if class, _ := pl.v.VolumeClass(claim.Spec.Class); class.Traits().Opaque {
		return nil, apierr.Invalid("class %s stores volumes with plugin %s, which shoal cannot fill: choose another class", class.Name, class.Plugin)
	}
	return binding.NewVolume(pl.v, pl.newID(), claim, replica), nil
}

// fromSnapshot makes the operation's snapshot of p the source of a part.
func (pl *Planner) fromSnapshot(op *state.VolumeOperation, part *state.VolumePart, p *state.PersistentVolume) error {
	s, err := pl.findSnapshot(p, op.Snapshot)
	if err != nil {
		return err
	}
	op.Snapshot, op.TakenAt, part.From, part.Bytes = s.Name, s.TakenAt, s.Location, s.Bytes
	if !s.Location.Driver.Local() {
		part.From, err = pl.reachShared(s.Location, p.Class)
		return err
	}
	return pl.checkSource(s.Location.NodeID)
}

// Clone plans a claim whose volume starts as a copy of another volume or of its snapshot.
// A claim with a volume for each replica gets the data in its first one.
func (pl *Planner) Clone(ref string, c volumespec.Clone) (*state.VolumeOperation, error) {
	original, err := query.FindVolume(pl.v, ref)
	if err != nil {
		return nil, err
	}
	op := &state.VolumeOperation{Type: typeClone, Snapshot: c.Snapshot, Parts: make([]state.VolumePart, 1)}
	if c.Snapshot != "" {
		err = pl.fromSnapshot(op, &op.Parts[0], original)
	} else {
		op.Parts, err = pl.snapshotParts(original)
	}
	if err != nil {
		return nil, err
	}
	if c.Claim.Size == 0 {
		c.Claim.Size = original.Location.Size
	}
	p, err := pl.cloneVolume(c.Claim)
	if err != nil {
		return nil, err
	}
	part := &op.Parts[0]
	part.VolumeID, part.Ref, part.LocationID, part.Created = p.ID, strings.TrimSuffix(p.Name+"."+p.Replica, "."), "", true
	n, err := pl.target(c.Node, need{tool: volumerpc.Rsync, prefer: part.From.NodeID, copies: []newCopy{{volume: p, bytes: part.Bytes}}})
	if err != nil {
		return nil, fmt.Errorf("cannot clone volume %s: %w", pl.ref(original), err)
	}
	part.To = pl.newLocation(p, n.ID)
	return pl.start(op, p), nil
}

// cloneVolume creates a claim and returns its volume.
func (pl *Planner) cloneVolume(spec volumespec.Claim) (*state.PersistentVolume, error) {
	if err := validate.Claim(&spec); err != nil {
		return nil, err
	}
	for other := range pl.v.VolumesNamed(spec.Name) {
		if other.Live() {
			return nil, apierr.Conflict("volume %s already exists: choose another name for the clone", spec.Name)
		}
	}
	changes, err := control.PlanClaimCreate(pl.v, pl.newID(), spec)
	if err != nil {
		return nil, err
	}
	pl.changes = append(pl.changes, changes...)
	claim := pl.claimNamed(spec.Name)
	replica := ""
	if spec.Per == volumespec.PerReplica {
		replica = "1"
	}
	p, err := pl.volumeOfClaim(claim, replica)
	if err == nil {
		p.Location.Size = spec.Size
	}
	return p, err
}
