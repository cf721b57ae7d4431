package query

import (
	"time"

	"shoal/raftstore/state"
)

// ReplacedAt returns when a restored copy of the cluster has taken a repository, or the zero time.
func ReplacedAt(v *state.View, repository string) time.Time {
	at := Deref(v.BackupRepository(repository)).Backups.ReplacedAt
	if at.Before(v.Cluster().RestoredAt) {
		return time.Time{}
	}
	return at
}

// ReplacedText says why a cluster does not write to a repository, and what to do if that is right.
func ReplacedText(at time.Time) string {
	return "a copy of this cluster that was restored from a backup has used the repository since " + at.UTC().Format(time.RFC3339) +
		"; if that copy has replaced it, switch these hosts off"
}

// TakeOverCommand returns the command that makes a replaced cluster write to a repository again.
func TakeOverCommand(repository string) string {
	return "shoal volume repository take-over " + repository
}
