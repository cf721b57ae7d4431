package migrate

import (
	"cmp"

	"shoal/manager/plan/lineage"
	"shoal/raftstore/state"
)

// credentialOwners stores the origin of the oldest credential that has only the text of its creator.
// An origin includes that of the parent, which is older.
func credentialOwners(v *state.View) []state.Change {
	var oldest *state.Credential
	for c := range v.Credentials() {
		lacksOwner := c.Origin.Owner == "" && v.GitSourceOf(c) == nil
		if lacksOwner && (oldest == nil || c.CreatedAt.Before(oldest.CreatedAt)) {
			oldest = c
		}
	}
	if oldest == nil {
		return nil
	}
	next := *oldest
	if login := next.Identity.Login; login.Provider != "" {
		next.Origin = lineage.OfLogin(login, []int{login.Rule})
	} else {
		next.Origin = lineage.FromAuthor(v, oldest, oldest.CreatedBy)
	}
	next.Origin.Owner = cmp.Or(next.Origin.Owner, next.Identity.Name, next.ID) // an empty one would be migrated again
	return []state.Change{state.Put(&next)}
}
