package release

import (
	"slices"
	"time"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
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

// dataTime returns a time after the last hook of a revision that has succeeded, and before the next operation.
func dataTime(r *appspec.Revision) time.Time { return r.UpdatedAt.Add(-time.Nanosecond) }

// restoreOf returns the restore of the snapshots that have the data of a revision.
func (p *Planner) restoreOf(number uint64) (*state.DataRestore, error) {
	if !p.v.HasLevel(safeguard.Level) {
		return nil, apierr.Precondition(`the upgrade of shoal is not finished: upgrade all managers, then run "shoal cluster finalize"`)
	}
	r := p.revision(number)
	if r.Snapshot == nil {
		names, err := query.SnapshotsToRestore(p.v, p.Name, number, dataTime(r))
		return &state.DataRestore{Snapshots: names}, err
	}
	names := map[string]string{}
	for _, id := range r.Snapshot.VolumeIDs {
		if p.v.PersistentVolume(id) == nil {
			return nil, apierr.Precondition(`volume %s has been removed: restore the others with "shoal volume snapshot restore VOLUME %s"`, id, r.Snapshot.Name)
		}
		names[id] = r.Snapshot.Name
	}
	return &state.DataRestore{Snapshots: names}, nil
}

// checkRestore refuses a restore that cannot succeed, before any service stops. It returns the volumes.
func (p *Planner) checkRestore(plan *deploy.StackPlan) (refs []string, err error) {
	v := plan.After()
	if _, err := p.Volumes(v, p.ID, p.now).RestoreData(plan.Restore.Snapshots, state.DataChange{}); err != nil {
		return nil, err
	}
	for id := range plan.Restore.Snapshots {
		refs = append(refs, query.VolumeRef(v, v.PersistentVolume(id)))
	}
	slices.Sort(refs)
	return refs, nil
}

// removeSnapshots leaves those that are in use or already gone.
func (p *Planner) removeSnapshots(snapshot *appspec.Snapshot) {
	planner := p.Volumes(p.v, p.ID, p.now)
	for _, volumeID := range snapshot.VolumeIDs {
		_ = planner.RemoveSnapshot(volumeID, snapshot.Name)
	}
	p.add(planner.Changes()...)
}
