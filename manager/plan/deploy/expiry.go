package deploy

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// planExpiry lets the generated secrets and the variables of a stack expire with the volumes that a user gives up. They stay
// if the cluster could not tell when the last copy of the data is gone.
func planExpiry(v *state.View, stack string, mayRemove func(state.Object) bool) (changes []state.Change) {
	// Backups outlive their records, as when a repository is removed.
	if !tracksAllData(v, stack) || binding.HasBackup(v, namedAfter(stack)) {
		return nil
	}
	for s := range v.GeneratedSecrets(stack) {
		if v.SecretByName(s.Spec.Name).ID == s.ID && mayRemove(s) {
			changes = append(changes, planMark(v, s.Spec.Name, stackspec.GeneratedExpiring)...)
		}
	}
	return append(changes, keepInputs(v, stack, true)...)
}

func namedAfter(stack string) func(volume string) bool {
	return func(volume string) bool { return strings.HasPrefix(volume, stack+"_") }
}

// tracksAllData reports whether a stack has written only to volumes that are named after it and have no backups.
func tracksAllData(v *state.View, stack string) bool {
	var specs []swarm.TaskSpec
	for r := range v.StackRevisions(stack) {
		for _, s := range r.Spec.Services {
			specs = append(specs, s.TaskTemplate)
		}
	}
	for s := range v.ServicesOfStack(stack) {
		specs = append(specs, s.Spec.TaskTemplate)
	}
	for p := range v.PersistentVolumes("") {
		if _, isScheduled := query.VolumeBackups(v, p); namedAfter(stack)(p.Name) && (isScheduled || !p.BackupAt.IsZero()) {
			return false
		}
	}
	isHostPath := func(m mount.Mount) bool { return m.Type == mount.TypeBind && !m.ReadOnly }
	isUntracked := func(m binding.Mount) bool {
		policy := query.Deref(v.VolumeClaim(m.Source)).Spec.Backup
		isScheduled := policy != nil && !policy.IsOff()
		return m.Remote || isScheduled || !namedAfter(stack)(m.Source)
	}
	return len(specs) > 0 && !slices.ContainsFunc(specs, func(t swarm.TaskSpec) bool {
		return slices.ContainsFunc(query.Deref(t.ContainerSpec).Mounts, isHostPath) || slices.ContainsFunc(binding.Mounts(&t), isUntracked)
	})
}

// PlanExpiredSecrets removes the expiring secrets and variables of a removed stack once none of its data can come back.
func PlanExpiredSecrets(v *state.View, stack string) (changes []state.Change) {
	isKept := func(s *state.Secret) bool {
		return s.Spec.Labels[stackspec.GeneratedLabel] != stackspec.GeneratedExpiring || v.SecretByName(s.Spec.Name).ID != s.ID
	}
	expiring := slices.DeleteFunc(slices.Collect(v.GeneratedSecrets(stack)), isKept)
	hasExpiringInputs := query.Deref(v.KeptInputs(stack)).Expiring
	hasAny := len(expiring) > 0 || hasExpiringInputs
	if !hasAny || v.HasStack(stack) || binding.CanReturn(v, namedAfter(stack)) {
		return nil
	}
	if hasExpiringInputs {
		changes = append(changes, state.Delete(state.KindKeptInputs, stack))
	}
	for _, s := range expiring {
		if removal, inUse := control.PlanValueRemoval(query.SecretValue, v, s.ID); inUse == nil {
			changes = append(changes, removal...)
		}
	}
	return changes
}
