package query

import (
	"fmt"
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

// ReplacedText says why a cluster does not write to a stored repository, and what to do about it.
func ReplacedText(at time.Time, repository string) string {
	return fmt.Sprintf(`a restored copy of this cluster has used the repository since %s; if that copy has replaced it, switch these hosts off; `+
		`to give up the copy instead, run "shoal volume repository take-over %s"`, at.UTC().Format(time.RFC3339), repository)
}
