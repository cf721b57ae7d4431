package volume

import (
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/control"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func touchReclaimable(v *state.View, dirty map[string]bool) {
	for claim := range v.VolumeClaims() {
		if claim.Spec.OnDelete != volumespec.Delete && claim.Spec.OnScaleDown != volumespec.Delete {
			continue
		}
		for p := range v.VolumesNamed(claim.Spec.Name) {
			dirty[p.ID] = true
		}
	}
}

// reclaim applies a claim's on_delete and on_scale_down. Both go through the trash.
func reclaim(v *state.View, p *state.PersistentVolume, now time.Time) []state.Change {
	claim := v.ClaimOf(p)
	if claim == nil || len(p.Slots) == 0 || p.Operation != "" || v.VolumeHasTasks(p) {
		return nil
	}
	// A claim that was created after the volume's last task has seen no removal.
	if !p.IdleSince.IsZero() && claim.CreatedAt.After(p.IdleSince) {
		return nil
	}
	var names []string
	var services []*state.Service
	for _, slot := range p.Slots {
		name := slot[:strings.LastIndexByte(slot, '.')]
		names = append(names, name)
		if s := v.ServiceByName(name); s != nil {
			services = append(services, s)
		}
	}
	var changes []state.Change
	switch {
	case claim.Spec.OnDelete == volumespec.Delete && len(services) == 0:
		changes, _ = control.PlanClaimRemoval(v, claim, volumespec.ReclaimTrash, now) // refused while anything uses it
	case claim.Spec.OnScaleDown == volumespec.Delete && scaledAway(v, p):
		changes = []state.Change{state.Put(binding.Trash(p, "its replica was scaled away", binding.Expiry(p, now)))}
	}
	stack := claim.Spec.Labels[stackspec.Label]
	if len(changes) == 0 || slices.ContainsFunc(services, updating) || unfinished(v.Release(stack)) {
		return nil
	}
	for s := range v.Stacks() {
		if !succeeded(v, s, p) && (s.Name == stack || hadService(v, s, names)) {
			return nil
		}
	}
	return changes
}

// scaledAway reports whether all services of a replica's volume run without that replica.
// A service that mounts the claim but has no slot yet, because it was renamed, counts too.
func scaledAway(v *state.View, p *state.PersistentVolume) bool {
	services := binding.Owners(v, p)
	number, numbered := binding.SlotNumber(p)
	if !numbered || len(services) == 0 {
		return false
	}
	for _, s := range slices.AppendSeq(services, v.ServicesMounting(p.Name)) {
		if !binding.ScaledAway(v, s, int(number)) { //nolint:gosec // the API bounds it
			return false
		}
	}
	return true
}

// updating reports whether the update of a service can still be rolled back, or has failed.
func updating(s *state.Service) bool {
	u := s.UpdateStatus
	return s.Rollout.TwoSets() || u != nil && u.State != swarm.UpdateStateCompleted && u.State != swarm.UpdateStateRollbackCompleted
}

// unfinished reports whether the last operation of a release, which may be nil, is in progress or has failed.
func unfinished(r *state.Release) bool {
	return r != nil && (!r.Operation.Done() || r.Latest().Status == appspec.Failed)
}

// succeeded reports whether the last deploy of a stack allows reclaiming a volume.
func succeeded(v *state.View, s *state.Stack, p *state.PersistentVolume) bool {
	if unfinished(v.Release(s.Name)) {
		return false
	}
	if s.Phase == stackspec.RolledBack {
		// Claims do not roll back, so the failed deploy's policy must not apply to earlier volumes.
		return s.Revision != 0 && p.IdleSince.After(s.UpdatedAt)
	}
	return s.Phase == stackspec.Deployed || s.Phase == stackspec.Removing
}

// hadService reports whether a stored revision of a stack has one of the named services.
func hadService(v *state.View, s *state.Stack, names []string) bool {
	for r := range v.StackRevisions(s.Name) {
		if slices.ContainsFunc(r.Spec.Services, func(s stackspec.Service) bool { return slices.Contains(names, s.Name) }) {
			return true
		}
	}
	return false
}
