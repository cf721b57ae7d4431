package release

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/binding"
	"shoal/manager/control"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// volumesOf returns the volumes that the services of spec have used, except external ones.
func volumesOf(v *state.View, spec *stackspec.Spec) (volumes []*state.PersistentVolume) {
	for volume := range v.PersistentVolumes("") {
		if !volume.Live() || volume.Location.ID == "" || slices.Contains(spec.ExternalVolumes, volume.Name) {
			continue
		}
		claimed := volume.Claimed && slices.ContainsFunc(spec.Claims, func(c volumespec.Claim) bool { return c.Name == volume.Name })
		if claimed || slices.ContainsFunc(spec.Services, func(s stackspec.Service) bool { return binding.UsedBy(volume, &s.ServiceSpec) }) {
			volumes = append(volumes, volume)
		}
	}
	return volumes
}

// listVolumes returns the distinct names that name gives the volumes of all stored revisions.
func (p *Planner) listVolumes(name func(*state.PersistentVolume) string) (names []string) {
	for _, r := range p.release.History {
		for _, volume := range volumesOf(p.v, new(withHookServices(p.content(r.Number)))) {
			names = append(names, name(volume))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// volumesAfterUninstall returns the references of the volumes that stay, and of those that their claims trash.
func (p *Planner) volumesAfterUninstall() (kept, trashed []string) {
	for _, id := range p.listVolumes(func(volume *state.PersistentVolume) string { return volume.ID }) {
		volume := p.v.PersistentVolume(id)
		if claim := p.v.ClaimOf(volume); claim != nil && claim.Spec.OnDelete == volumespec.Delete && len(volume.Slots) > 0 {
			trashed = append(trashed, query.VolumeRef(p.v, volume))
		} else {
			kept = append(kept, query.VolumeRef(p.v, volume))
		}
	}
	slices.Sort(kept)
	slices.Sort(trashed)
	return kept, trashed
}

// volumePlan is a set of volume operations that has not been committed.
type volumePlan struct {
	changes    []state.Change
	operations []string
	refs       []string
}

func (vp *volumePlan) include(op *state.VolumeOperation) {
	vp.operations = append(vp.operations, op.ID)
	for _, part := range op.Parts {
		vp.refs = append(vp.refs, part.Ref)
	}
	slices.Sort(vp.refs)
}

func (p *Planner) snapshotName(revision uint64) string {
	return fmt.Sprintf("release-%d-%.8s", revision, p.ID)
}

// planSnapshots captures the volumes of a revision. Those that share a task are captured
// at the same instant.
func (p *Planner) planSnapshots(revision uint64) (plan volumePlan, err error) {
	spec := &p.content(revision).Spec
	for _, s := range spec.Services {
		for _, m := range binding.Mounts(&s.TaskTemplate) {
			if m.Remote && !slices.Contains(spec.ExternalVolumes, m.Source) {
				return plan, apierr.Invalid("volume %s has a driver or driver options, so shoal cannot copy it: make it external, or omit --snapshot", m.Source)
			}
		}
	}
	planner, err := p.Volumes(p.v, p.ID+"/snapshot", p.now)
	if err != nil {
		return plan, err
	}
	for _, group := range groupBySlot(volumesOf(p.v, spec)) {
		request := volumespec.CreateSnapshot{Name: p.snapshotName(revision)}
		for _, volume := range group[1:] {
			request.With = append(request.With, volume.ID)
		}
		op, err := planner.Snapshot(group[0].ID, request)
		if err != nil {
			return plan, err
		}
		plan.include(op)
	}
	plan.changes = planner.Changes()
	return plan, nil
}

// groupBySlot groups the volumes that share a slot, directly or through each other.
func groupBySlot(volumes []*state.PersistentVolume) (groups [][]*state.PersistentVolume) {
	for _, volume := range volumes {
		shares := func(other *state.PersistentVolume) bool {
			return slices.ContainsFunc(other.Slots, func(slot string) bool { return slices.Contains(volume.Slots, slot) })
		}
		var merged []*state.PersistentVolume
		groups = slices.DeleteFunc(groups, func(group []*state.PersistentVolume) bool {
			if !slices.ContainsFunc(group, shares) {
				return false
			}
			merged = append(merged, group...)
			return true
		})
		groups = append(groups, append(merged, volume))
	}
	return groups
}

func (p *Planner) planRestores(revision uint64) (plan volumePlan, err error) {
	snapshot := p.revision(revision).Snapshot
	v, undeleted, err := p.undelete(snapshot.VolumeIDs)
	if err != nil {
		return plan, err
	}
	planner, err := p.Volumes(v, p.ID+"/restore", p.now)
	if err != nil {
		return plan, err
	}
	for _, volumeID := range snapshot.VolumeIDs {
		volume := v.PersistentVolume(volumeID)
		if volume == nil || !volume.Live() {
			return plan, apierr.Precondition(`volume %s has been removed: restore the others with "shoal volume snapshot restore VOLUME %s"`, volumeID, snapshot.Name)
		}
		op, err := planner.RestoreSnapshot(volume, snapshot.Name)
		if err != nil {
			return plan, err
		}
		plan.include(op)
	}
	plan.changes = append(undeleted, planner.Changes()...)
	return plan, nil
}

// undelete returns the changes that take volumes out of the trash, and the state after them.
func (p *Planner) undelete(volumeIDs []string) (_ *state.View, changes []state.Change, _ error) {
	draft := state.NewDraft(p.v)
	for _, id := range volumeIDs {
		volume := p.v.PersistentVolume(id)
		if volume == nil || volume.Phase != volumespec.Trashed {
			continue
		}
		step, err := control.DraftUndelete(p.v, draft, volume)
		if err != nil {
			return nil, nil, err
		}
		changes = append(changes, step...)
	}
	return draft.View(), changes, nil
}

func (p *Planner) startVolumes(s *appspec.Step, planFor func(revision uint64) (volumePlan, error)) error {
	plan, err := planFor(s.Revision)
	if err != nil {
		return err
	}
	p.add(plan.changes...)
	s.IDs = plan.operations
	return nil
}

// volumeResults returns the volumes whose operation succeeded, once all have ended. Volume
// operations limit their own time.
func (p *Planner) volumeResults(s *appspec.Step) (succeeded []string, done bool, err error) {
	var failures []string
	for _, id := range s.IDs {
		switch op := p.v.VolumeOperation(id); {
		case op == nil:
			failures = append(failures, "the result of volume operation "+id+" is no longer stored")
		case !op.Done:
			return nil, false, nil
		case op.Error != "":
			failures = append(failures, "volume "+op.Parts[0].Ref+": "+op.Error)
		default:
			for _, part := range op.Parts {
				succeeded = append(succeeded, part.VolumeID)
			}
		}
	}
	if len(failures) > 0 {
		err = errors.New(strings.Join(failures, "; "))
	}
	return succeeded, true, err
}

func (p *Planner) checkSnapshots(s *appspec.Step) (done bool, err error) {
	volumeIDs, done, err := p.volumeResults(s)
	snapshot := &appspec.Snapshot{Name: p.snapshotName(s.Revision), VolumeIDs: volumeIDs, TakenAt: s.StartedAt}
	switch {
	case err != nil:
		p.removeSnapshots(snapshot)
	case done:
		p.revision(s.Revision).Snapshot = snapshot
	}
	return done, err
}

func (p *Planner) checkRestores(s *appspec.Step) (done bool, err error) {
	volumeIDs, done, err := p.volumeResults(s)
	p.release.DataRestored = p.release.DataRestored || len(volumeIDs) > 0
	if err != nil && len(volumeIDs) > 0 {
		var refs []string
		for _, id := range volumeIDs {
			if volume := p.v.PersistentVolume(id); volume != nil {
				refs = append(refs, query.VolumeRef(p.v, volume))
			}
		}
		err = fmt.Errorf("%w; only %s could be restored", err, strings.Join(refs, ", "))
	}
	return done, err
}

// removeSnapshots leaves those that are in use or already gone.
func (p *Planner) removeSnapshots(snapshot *appspec.Snapshot) {
	planner, err := p.Volumes(p.v, p.ID, p.now)
	if err != nil {
		return
	}
	for _, volumeID := range snapshot.VolumeIDs {
		_ = planner.RemoveSnapshot(volumeID, snapshot.Name)
	}
	p.add(planner.Changes()...)
}
