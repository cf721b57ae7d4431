package manager

import (
	"context"
	"time"

	"shoal/manager/controller/ca"
	"shoal/manager/plan/lineage"
	"shoal/raftstore/state"
)

// Known is the state that a restore replaces. The zero value is that of a new host.
type Known struct {
	view *state.View
	// isComplete means that no revocation can be missing from view.
	isComplete bool
}

// Known returns what this manager can tell a restore about the revocations since a backup.
func (m *Manager) Known(ctx context.Context, backup *state.View) Known {
	voters, _ := m.Count()
	isCurrent := voters == 1 && m.Led(ctx)
	v := m.View()
	cluster := v.Cluster()
	if cluster == nil {
		return Known{}
	}
	era := backup.Cluster().Era
	isBehind := cluster.Era < era || cluster.Era == era && v.Index() < backup.Index()
	if isBehind {
		return Known{}
	}
	isConfirmed := !cluster.SuspendsAccess() && len(lineage.Unconfirmed(v, time.Now())) == 0
	return Known{view: v, isComplete: isCurrent && isConfirmed}
}

// keepCredentials puts the known credentials and login rules in the place of the backup's.
func (k Known) keepCredentials(draft *state.Draft) error {
	if k.view == nil {
		return nil
	}
	return draft.Add(lineage.PlanKeptAccess(draft.View(), k.view))
}

// keepKeys returns the restored cluster with the known keys. If a revocation may be missing, that
// suspends the credentials, and has new join tokens.
func (k Known) keepKeys(restored *state.Cluster) (*state.Cluster, error) {
	next := *restored
	if k.view != nil {
		next = *ca.WithKeysOf(restored, k.view.Cluster())
	}
	if k.isComplete {
		next.ConfirmedEpoch = next.Era
		return &next, nil
	}
	next.ConfirmedEpoch = 0
	return ca.WithNewTokens(&next)
}
