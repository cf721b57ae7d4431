package operation

import (
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
)

// RebuildAccess is how a rebuild has reached the repository with the cluster's state.
type RebuildAccess struct {
	URL         string
	Password    []byte
	Credentials string
	// Series is the ScheduleID of the state's backup.
	Series string
	// Opens reports whether other credentials work too.
	Opens func(volumerpc.Repository) bool
}

// UseRebuildAccess updates the stored repository of a restored state if it has been copied to another URL, or if its
// keys have been replaced since. Keys that still work stay, because the given ones may only allow reading.
func UseRebuildAccess(draft *state.Draft, access RebuildAccess, seed string, now time.Time) (err error) {
	v := draft.View()
	stored := repositoryOfRebuild(v, access)
	if stored == nil {
		return nil
	}
	if own, err := credentials(v, stored.Spec.Repository); err == nil && storedAt(v, access.URL) == stored && access.Opens(own) {
		return nil
	}
	pl := &Planner{v: v, seed: seed, now: now}
	next := *stored
	next.Spec.URL = access.URL
	var result volumespec.BackupSetupResult
	next.Spec.PasswordSecret, err = pl.putSecret(next.Spec.PasswordSecret, setupPassword, access.Password, &result)
	if err != nil {
		return err
	}
	next.Spec.CredentialsSecret, err = pl.putSecret(next.Spec.CredentialsSecret, setupCredentials, []byte(access.Credentials), &result)
	if err != nil {
		return err
	}
	pl.put(&next)
	return draft.Add(state.Stamp(v, pl.changes, v.Index()+1, now))
}

// repositoryOfRebuild returns nil if it cannot tell which of several repositories was copied.
func repositoryOfRebuild(v *state.View, access RebuildAccess) *state.BackupRepository {
	if r := storedAt(v, access.URL); r != nil {
		return r
	}
	all := slices.Collect(v.BackupRepositories())
	for _, r := range all {
		hasSeries := access.Series != "" && r.Backups.Series == access.Series
		if hasSeries || len(all) == 1 {
			return r
		}
	}
	return nil
}
