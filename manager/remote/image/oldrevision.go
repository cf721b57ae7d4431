package image

import (
	"slices"
	"time"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// imageUse sums up the revisions that have an image.
type imageUse struct {
	newest     time.Time
	isRequired bool // by a current or previous revision, or by a rollout
}

func (u imageUse) with(other imageUse) imageUse {
	if other.newest.After(u.newest) {
		u.newest = other.newest
	}
	u.isRequired = u.isRequired || other.isRequired
	return u
}

// imageUses is keyed by the results of imageKey.
type imageUses map[string]imageUse

// ofOldRevisions returns the IDs of those of some images that only old revisions have, oldest first.
func ofOldRevisions(v *state.View, images []assignment.Image) (ids []string) {
	if len(images) == 0 {
		return nil
	}
	uses := imageUses{}
	uses.addServices(v)
	uses.addStacks(v)
	uses.addReleases(v)
	newest := map[string]time.Time{}
	for _, img := range images {
		var use imageUse
		for _, key := range keysOfImage(img) {
			use = use.with(uses[key])
		}
		if !use.isRequired {
			ids = append(ids, img.ID)
			newest[img.ID] = use.newest
		}
	}
	slices.SortStableFunc(ids, func(a, b string) int { return newest[a].Compare(newest[b]) })
	return ids
}

func (uses imageUses) add(use imageUse, specs ...api.ServiceSpec) {
	for _, s := range specs {
		for _, key := range keysOfSpec(s) {
			uses[key] = uses[key].with(use)
		}
	}
}

func (uses imageUses) addServices(v *state.View) {
	for s := range v.Services() {
		required := requiredOfService(v, s)
		for r := range v.Revisions(s.ID) {
			uses.add(imageUse{newest: r.CreatedAt, isRequired: required[r.Number]}, api.ServiceSpec{ServiceSpec: r.Spec, Run: r.Run})
		}
	}
}

// requiredOfService returns the revisions that have tasks, may get some, or are where a rollback goes.
func requiredOfService(v *state.View, s *state.Service) map[uint64]bool {
	required := map[uint64]bool{s.Revision: true, s.PreviousRevision: true, s.PartitionRevision: true, s.CompletedRevision: true}
	required[query.Deref(s.Trial).Previous] = true
	for t := range v.TasksOfService(s.ID) {
		hasEnded := t.Status.State.Terminal() && t.Desired > taskstate.Running
		if !hasEnded {
			required[t.Revision] = true
		}
	}
	return required
}

func (uses imageUses) addStacks(v *state.View) {
	for s := range v.Stacks() {
		before := query.Deref(v.StackRevisionBefore(s.Name, s.Revision)).Number
		required := []uint64{s.Revision, before, s.Fallback, query.RollbackTarget(v, s.Name, s.Revision)}
		for r := range v.StackRevisions(s.Name) {
			uses.add(imageUse{newest: r.CreatedAt, isRequired: slices.Contains(required, r.Number)}, r.Spec.AllServices()...)
		}
	}
}

func (uses imageUses) addReleases(v *state.View) {
	for release := range v.Releases() {
		required := requiredOfRelease(release)
		for _, r := range release.History {
			stored := query.Deref(v.ReleaseContent(release.Name, r.Number))
			use := imageUse{newest: stored.CreatedAt, isRequired: slices.Contains(required, r.Number)}
			uses.add(use, stored.Content.Spec.Services...)
			for _, hook := range stored.Content.Hooks {
				uses.add(use, hook.Service)
			}
		}
	}
}

func requiredOfRelease(r *state.Release) []uint64 {
	before := r.History[max(0, len(r.History)-2)].Number
	deployed, _ := r.Deployed()
	return []uint64{
		r.Latest().Number, before, deployed.Number, r.Applied, appspec.RollbackTarget(r.History, false), appspec.RollbackTarget(r.History, true),
	}
}
