package lineage

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// PlanKeptSecrets adds to the secrets of a backup the versions that a user has set since.
// Secrets that were deleted, created again or changed by a deploy keep the value of the backup.
func PlanKeptSecrets(backup, known *state.View) (changes []state.Change) {
	for old := range backup.SecretsByPrefix("") {
		if backup.SecretByName(old.Spec.Name).ID != old.ID {
			continue
		}
		rotated := rotationOf(known, old)
		if rotated == nil {
			continue
		}
		// It keeps its ID, so that the tasks that have it are not replaced.
		next := *rotated
		next.Spec = old.Spec
		next.Spec.Data = rotated.Spec.Data
		next.Number = max(rotated.VersionNumber(), old.VersionNumber()+1)
		if len(rotated.Replaced) == 0 || !backup.HasLevel(query.RotationLevel) {
			next.Replaced = query.ReplacedValues(backup, old.Spec.Name)
		}
		changes = append(changes, state.Put(&next))
	}
	return changes
}

// rotationOf returns the last known version that a user has set in place of old, or nil.
func rotationOf(known *state.View, old *state.Secret) *state.Secret {
	for s := range known.SecretVersions(old.Spec.Name) {
		if s.ID == old.ID {
			break
		}
		isSet := query.ValueOfSecret(s).Replaces(old.Spec.Data) || isSetWithoutRecord(known, s, old)
		if isSet && s.CreatedAt.After(old.CreatedAt) {
			return s
		}
	}
	return nil
}

// isSetWithoutRecord recognizes a rotation from before the feature level of Secret.Replaced:
// the newest version of the same secret, if no deploy has stored it.
func isSetWithoutRecord(known *state.View, s, old *state.Secret) bool {
	isNewest := known.SecretByName(s.Spec.Name).ID == s.ID
	if len(s.Replaced) > 0 || !isNewest || s.VersionNumber() <= old.VersionNumber() {
		return false
	}
	isDeployed := len(slices.Collect(known.StackRevisionsUsing(s.ID))) > 0
	isCreatedAgain := slices.ContainsFunc(slices.Collect(known.SecretVersions(s.Spec.Name)), func(earlier *state.Secret) bool {
		return earlier.VersionNumber() <= old.VersionNumber() && earlier.CreatedAt.After(old.CreatedAt)
	})
	return !isDeployed && !isCreatedAgain
}

// UpdateSecretUsers gives the versions from PlanKeptSecrets to the services of a draft. A service that was rolled back
// to its version keeps it. The error names the services that admission has refused; the others are updated.
func UpdateSecretUsers(draft *state.Draft, known *state.View, kept []state.Change, now time.Time) (refused error) {
	wanted := map[string]map[string]string{} // for each service, the IDs of secrets by name
	for _, change := range kept {
		secret := query.SecretValue.Get(draft.View(), change.Key())
		for _, s := range control.UsersOfOlder(query.SecretValue, draft.View(), secret.Spec.Name, secret.ID) {
			if staysOnItsVersion(known, s, secret.Spec.Name) {
				continue
			}
			if wanted[s.ID] == nil {
				wanted[s.ID] = map[string]string{}
			}
			wanted[s.ID][secret.Spec.Name] = secret.ID
		}
	}
	for _, id := range slices.Sorted(maps.Keys(wanted)) {
		v := draft.View()
		changes, _, err := control.PlanValueRoll(query.SecretValue, v, v.Service(id), wanted[id])
		if err == nil {
			err = draft.Add(state.Stamp(v, changes, v.Index()+1, now))
		}
		refused = errors.Join(refused, err)
	}
	return refused
}

// staysOnItsVersion reports whether the known service still uses the version of a secret that s has.
func staysOnItsVersion(known *state.View, s *state.Service, name string) bool {
	current := known.Service(s.ID)
	if current == nil {
		return false
	}
	used := slices.Collect(state.ValuesOf(&current.Spec))
	return slices.ContainsFunc(query.Deref(s.Spec.TaskTemplate.ContainerSpec).Secrets, func(ref *swarm.SecretReference) bool {
		return ref.SecretName == name && slices.Contains(used, ref.SecretID)
	})
}
