package control

import (
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// Rekeying is what an update of the cluster does to its keys. What is random in
// it was drawn before: a plan must come out the same each time.
type Rekeying struct {
	Tokens    []swarm.NodeRole                             // whose join tokens to replace
	Root      func(*state.Cluster) (*state.Cluster, error) // begins with another root or other CAs outside; nil: they stay
	UnlockKey []byte                                       // for managers that are locked now; nil: they cannot be
	Relock    bool                                         // take it although there is one

	RotateTokens func(*state.Cluster, ...swarm.NodeRole) (*state.Cluster, error) // required with Tokens
}

// apply returns a copy of c, whose spec is the new one, with other keys.
func (k Rekeying) apply(c *state.Cluster) (*state.Cluster, error) {
	next, err := k.lock(c)
	if err == nil && k.Root != nil {
		next, err = k.Root(next)
	}
	if err == nil && len(k.Tokens) > 0 {
		next, err = k.RotateTokens(next, k.Tokens...)
	}
	return next, err
}

func (k Rekeying) lock(c *state.Cluster) (*state.Cluster, error) {
	next := *c
	locked := c.Spec.EncryptionConfig.AutoLockManagers
	switch {
	case locked && k.UnlockKey == nil:
		return nil, apierr.Unsupported("EncryptionConfig.AutoLockManagers", "set it to false")
	case !locked && k.Relock:
		return nil, apierr.RPCInvalid("rotateManagerUnlockKey: autolock is disabled: set EncryptionConfig.AutoLockManagers or run 'shoal update --autolock'")
	case !locked:
		next.UnlockKey = nil
	case k.Relock || next.UnlockKey == nil:
		next.UnlockKey = k.UnlockKey
	}
	return &next, nil
}

// PlanSwarmUpdate replaces the cluster's spec, and keys of it.
func PlanSwarmUpdate(v *state.View, version uint64, sent api.SwarmSpec, keys Rekeying) ([]state.Change, error) {
	old := v.Cluster()
	if old == nil {
		return nil, apierr.NoCluster()
	}
	spec, err := validate.MergeSwarmSpec(old.Spec, sent.Spec)
	if err != nil {
		return nil, err
	}
	if version != old.Version.Index {
		return nil, apierr.OutOfSequence()
	}
	c := *old
	c.Spec = spec
	if sent.Rebalance != nil {
		c.Rebalance = *sent.Rebalance
	}
	if sent.StandbyAfter != nil {
		c.StandbyAfter = *sent.StandbyAfter
	}
	if err := setTransport(v, &c, sent); err != nil {
		return nil, err
	}
	next, err := keys.apply(&c)
	if err != nil {
		return nil, err
	}
	return []state.Change{state.Put(next)}, nil
}
