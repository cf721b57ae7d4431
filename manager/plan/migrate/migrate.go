// Package migrate brings the state of an earlier release into the form that this version reads.
// It is the only code that knows earlier forms. It writes only what the last release can read, so that
// managers can go back, and its changes go through the log, so that all managers keep equal bytes.
package migrate

import (
	"time"

	"shoal/api"
	"shoal/raftstore/state"
)

// oldestVersion is the release that has api.OldestLevel.
const oldestVersion = "1.2.0"

// maxChanges keeps a log entry small.
const maxChanges = 200

// Plan returns the next changes, or none once the state is migrated. Until the cluster is finalized, a leader
// of the last release may store earlier forms again, so each leader applies it before its controllers start.
func Plan(v *state.View) []state.Change {
	if v.Cluster() == nil || v.HasLevel(api.FeatureLevel) {
		return nil
	}
	steps := []func(*state.View) []state.Change{
		oldestLevel, taskReasons, volumeReasons, credentialOwners, traefikRoutes, traefikMode, defaultPauses,
	}
	for _, step := range steps {
		if changes := step(v); len(changes) > 0 {
			return changes[:min(len(changes), maxChanges)]
		}
	}
	return nil
}

// Apply migrates a draft completely.
func Apply(draft *state.Draft) error {
	for changes := Plan(draft.View()); len(changes) > 0; changes = Plan(draft.View()) {
		if err := draft.Add(changes); err != nil {
			return err
		}
	}
	return nil
}

// oldestLevel comes first, because the store accepts no other write below that level.
func oldestLevel(v *state.View) []state.Change {
	if v.HasLevel(api.OldestLevel) {
		return nil
	}
	next := *v.Cluster()
	next.FeatureLevel = api.OldestLevel
	next.FeatureVersion = oldestVersion
	next.FeatureReadyAt = time.Time{}
	return []state.Change{state.Put(&next)}
}
