package lineage

import (
	"time"

	"shoal/raftstore/state"
)

// PlanKeptAccess replaces the credentials and login rules of a backup with those that a manager knows.
// The tokens of Git sources follow their sources, which are those of the backup.
func PlanKeptAccess(backup, known *state.View) (changes []state.Change) {
	for c := range backup.Credentials() {
		if backup.GitSourceOf(c) == nil && known.Credential(c.ID) == nil {
			changes = append(changes, state.Delete(state.KindCredential, c.ID))
		}
	}
	for p := range backup.Providers() {
		if known.Provider(p.Key()) == nil {
			changes = append(changes, state.Delete(state.KindProvider, p.Key()))
		}
	}
	for c := range known.Credentials() {
		if known.GitSourceOf(c) == nil {
			changes = append(changes, state.Put(c))
		}
	}
	for p := range known.Providers() {
		changes = append(changes, state.Put(p))
	}
	for used := range known.UsedIDTokens() {
		changes = append(changes, state.Put(used))
	}
	return changes
}

// Unconfirmed names the credentials and login rules whose revocation a restore or a recovery may have lost.
func Unconfirmed(v *state.View, now time.Time) (names []string) {
	cluster := v.Cluster()
	if cluster == nil || cluster.Era <= cluster.ConfirmedEpoch {
		return nil
	}
	isEarlier := func(createdAt time.Time) bool { return createdAt.Unix() <= int64(cluster.Era) }
	for c := range v.Credentials() {
		isHeld := !c.Identity.Expired(now) && v.GitSourceOf(c) == nil
		if isHeld && (isEarlier(c.CreatedAt) || v.IsSuspended(c)) {
			names = append(names, c.Type()+" "+c.Identity.Name)
		}
	}
	for p := range v.Providers() {
		if isEarlier(p.CreatedAt) && len(p.Rules) > 0 {
			names = append(names, "the rules of provider "+p.Spec.Name)
		}
	}
	return names
}

// PlanConfirmation records that an admin has reviewed the credentials since the last restore, and so ends their suspension.
func PlanConfirmation(v *state.View) []state.Change {
	cluster := *v.Cluster()
	if cluster.ConfirmedEpoch == cluster.Era {
		return nil
	}
	cluster.ConfirmedEpoch = cluster.Era
	return []state.Change{state.Put(&cluster)}
}
