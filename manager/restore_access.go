package manager

import (
	"context"
	"log/slog"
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

// keep applies to a backup what was revoked or rotated since.
func (k Known) keep(draft *state.Draft, now time.Time, log *slog.Logger) error {
	if k.view == nil {
		return nil
	}
	secrets := lineage.PlanKeptSecrets(draft.View(), k.view)
	if err := draft.Add(append(lineage.PlanKeptAccess(draft.View(), k.view), secrets...)); err != nil {
		return err
	}
	// One service must not prevent the restore. Its next deploy or "secret set" gives it the value.
	if err := lineage.UpdateSecretUsers(draft, k.view, secrets, now); err != nil {
		log.Error("restored services keep an earlier version of a rotated secret", "error", err)
	}
	return draft.Add(lineage.PlanKeptNodes(draft.View(), k.view, now))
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
	next.ConfirmedEpoch = state.SuspendedEpoch
	return ca.WithNewTokens(&next)
}
