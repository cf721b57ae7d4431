package control

import (
	"fmt"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// PlanVolumeRollback takes the volumes of a service that is rolled back to spec out of the
// trash, with their claims. If spec has run before, it refuses a volume that no longer exists.
func PlanVolumeRollback(v *state.View, spec *swarm.ServiceSpec, hasRun bool) (changes []state.Change, err error) {
	draft := state.NewDraft(v)
	for _, p := range binding.Removed(v, spec) {
		step, err := DraftUndelete(v, draft, p)
		if errdefs.IsConflict(err) || errdefs.IsNotFound(err) {
			continue // a newer volume has its place, or it was listed twice
		}
		if err != nil {
			return nil, err
		}
		changes = append(changes, step...)
	}
	name := binding.Requires(draft.View(), spec)
	if name == "" || !hasRun {
		return changes, nil
	}
	create := "shoal volume create "
	if stack := spec.Labels[stackspec.Label]; stack != "" {
		create += "--label " + stackspec.Label + "=" + stack + " "
	}
	return nil, apierr.Precondition(`volume %s no longer exists, so the rollback would start without its data: restore it with `+
		`"shoal volume restore %[1]s --repo URL --password-secret NAME", or accept an empty one with "%s%[1]s"`, name, create)
}

// DraftUndelete takes a volume out of the trash in a draft of v, and returns the changes.
func DraftUndelete(v *state.View, draft *state.Draft, p *state.PersistentVolume) ([]state.Change, error) {
	changes, err := PlanVolumeUndelete(draft.View(), p.ID, "", binding.DeriveID(p.ID, fmt.Sprint(v.Index())))
	if err != nil {
		return nil, fmt.Errorf("undelete volume %s: %w", p.Name, err)
	}
	return changes, draft.Add(changes)
}

// acceptRollback is Accept for the rollback of a single service.
func (p *Proposal) acceptRollback(v *state.View, old *state.Service) ([]state.Change, error) {
	if old.Stopped {
		return nil, query.StoppedError(old)
	}
	if old.Rollout.Pending() && p.back == old.PreviousRevision {
		return abortByUser(v, v.RolloutGroup(old), p.Now)
	}
	changes, err := p.Accept(v, old)
	if err != nil {
		return nil, err
	}
	volumes, err := PlanVolumeRollback(v, &p.Spec, true)
	return slices.Concat(changes, volumes), err
}
