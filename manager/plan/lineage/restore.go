package lineage

import (
	"slices"
	"time"

	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// PlanKeptAccess replaces the credentials, login rules and registry logins of a backup with those that a manager knows.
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
	return slices.Concat(changes, keptRegistryLogins(backup, known), keptSourceTokens(backup, known))
}

func keptRegistryLogins(backup, known *state.View) (changes []state.Change) {
	for login := range backup.RegistryLogins() {
		if known.RegistryLogin(login.Key()) == nil {
			changes = append(changes, state.Delete(state.KindRegistryLogin, login.Key()))
		}
	}
	for login := range known.RegistryLogins() {
		changes = append(changes, state.Put(login))
	}
	return changes
}

// keptSourceTokens keeps the token of a Git source revoked or replaced. Its rights follow the source of the backup,
// and a source that was removed returns with its token.
func keptSourceTokens(backup, known *state.View) (changes []state.Change) {
	for source := range backup.GitSources() {
		isSameSource := query.Deref(known.GitSource(source.Spec.Stack)).CredentialID == source.CredentialID
		if !isSameSource {
			continue
		}
		token := known.Credential(source.CredentialID)
		if token == nil {
			changes = append(changes, state.Delete(state.KindCredential, source.CredentialID))
			continue
		}
		next := *token
		next.Identity.Rights = source.Spec.Rights()
		changes = append(changes, state.Put(&next))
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
