package ca

import (
	"shoal/internal/net/pki"
	"shoal/raftstore/state"
)

// WithKeysOf returns a restored cluster with the root, the join tokens, the unlock key and the keys of gossip and tunnels
// that a manager knows, because they may have been rotated since the backup. A removed node has the earlier ones.
func WithKeysOf(restored, known *state.Cluster) *state.Cluster {
	next := *restored
	next.RootCert = known.RootCert
	next.RootKey = known.RootKey
	next.RootCross = known.RootCross
	next.NextRoot = known.NextRoot
	next.RootRotationInProgress = known.RootRotationInProgress
	next.TLSInfo = known.TLSInfo
	next.Spec.CAConfig = known.Spec.CAConfig
	next.TokenKey = known.TokenKey
	next.Tokens = known.Tokens
	next.GossipKeys = known.GossipKeys
	next.GossipKeyAt = known.GossipKeyAt
	next.GossipStep = known.GossipStep
	next.GossipStepAt = known.GossipStepAt
	next.OverlayKeys = known.OverlayKeys
	next.OverlayKeyAt = known.OverlayKeyAt
	if restored.UnlockKey != nil && known.UnlockKey != nil {
		next.UnlockKey = known.UnlockKey
	}
	return &next
}

// WithNewTokens returns a restored cluster with join tokens that it has never had. The next generation would not do,
// because the cluster may have used it since the backup. The era counts seconds, so it is beyond all of those.
func WithNewTokens(restored *state.Cluster) (*state.Cluster, error) {
	next := *restored
	next.Tokens.Worker.Generation += restored.Era
	next.Tokens.Manager.Generation += restored.Era
	return RotateTokens(&next, pki.RoleWorker, pki.RoleManager)
}
