package api

import (
	"net/http"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

// rekeying is what an update of the cluster does to its keys. What is random in
// it was drawn before: a plan must come out the same each time.
type rekeying struct {
	tokens    []swarm.NodeRole                             // whose join tokens to replace
	root      func(*state.Cluster) (*state.Cluster, error) // begins with another root or other CAs outside; nil: they stay
	unlockKey []byte                                       // for managers that are locked now; nil: they cannot be
	relock    bool                                         // take it although there is one

	rotateTokens func(*state.Cluster, ...swarm.NodeRole) (*state.Cluster, error) // required with Tokens
}

func (a *API) readRekeying(r *http.Request, version uint64, config swarm.CAConfig) (k rekeying, err error) {
	for _, p := range []struct {
		name string
		role swarm.NodeRole
	}{{"rotateWorkerToken", swarm.NodeRoleWorker}, {"rotateManagerToken", swarm.NodeRoleManager}} {
		wanted, err := boolParam(r, p.name)
		if err != nil {
			return k, err
		}
		if wanted && a.config.RotateTokens == nil {
			return k, unsupported(p.name, "remove it")
		}
		if wanted {
			k.tokens = append(k.tokens, p.role)
		}
	}
	if k.relock, err = boolParam(r, "rotateManagerUnlockKey"); err != nil {
		return k, err
	}
	if a.config.NewUnlockKey != nil {
		k.unlockKey = a.config.NewUnlockKey()
	}
	k.rotateTokens = a.config.RotateTokens
	k.root, err = a.reconfigure(r, version, config)
	return k, err
}

// reconfigure has the cluster's CA take what is asked of it. nil: all stays.
func (a *API) reconfigure(r *http.Request, version uint64, config swarm.CAConfig) (begin func(*state.Cluster) (*state.Cluster, error), err error) {
	c := a.config.Store.View().Cluster()
	if c == nil || config.SigningCACert == "" && config.SigningCAKey == "" && config.ForceRotate == c.Spec.CAConfig.ForceRotate && len(config.ExternalCAs) == 0 {
		return nil, nil
	}
	if a.config.Reconfigure == nil {
		return nil, unsupported("CAConfig.SigningCACert, ForceRotate, ExternalCAs", "keep the value returned by GET /swarm")
	}
	if c.Version.Index != version {
		return nil, outOfSequence()
	}
	return a.config.Reconfigure(r.Context(), c, config)
}

// apply returns a copy of c, whose spec is the new one, with other keys.
func (k rekeying) apply(c *state.Cluster) (*state.Cluster, error) {
	next, err := k.lock(c)
	if err == nil && k.root != nil {
		next, err = k.root(next)
	}
	if err == nil && len(k.tokens) > 0 {
		next, err = k.rotateTokens(next, k.tokens...)
	}
	return next, err
}

func (k rekeying) lock(c *state.Cluster) (*state.Cluster, error) {
	next := *c
	locked := c.Spec.EncryptionConfig.AutoLockManagers
	switch {
	case locked && k.unlockKey == nil:
		return nil, unsupported("EncryptionConfig.AutoLockManagers", "set it to false")
	case !locked && k.relock:
		return nil, rpcInvalid("rotateManagerUnlockKey: autolock is disabled: set EncryptionConfig.AutoLockManagers or run 'shoal update --autolock'")
	case !locked:
		next.UnlockKey = nil
	case k.relock || next.UnlockKey == nil:
		next.UnlockKey = k.unlockKey
	}
	return &next, nil
}

// lateToken makes a join token that expires, which changes nothing.
func (a *API) lateToken(w http.ResponseWriter, r *http.Request) error {
	if a.config.LateToken == nil {
		return unsupported("join-token", "use the join tokens of GET /swarm")
	}
	life, err := time.ParseDuration(r.FormValue("expires"))
	if err != nil {
		return invalid("invalid value for expires: %q: expected a duration such as 24h", r.FormValue("expires"))
	}
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	if v.Cluster() == nil {
		return noCluster()
	}
	token, err := a.config.LateToken(v.Cluster(), r.PathValue("role"), life)
	if err != nil {
		return err
	}
	return writeJSON(w, JoinToken{Token: token})
}

// unlockKey tells the key that managers are locked with, if they are.
func (a *API) unlockKey(w http.ResponseWriter, r *http.Request) error {
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	c := v.Cluster()
	if c == nil {
		return noCluster()
	}
	var answer swarm.UnlockKeyResponse
	if len(c.UnlockKey) > 0 {
		answer.UnlockKey = a.config.UnlockKeyText(c.UnlockKey)
	}
	return writeJSON(w, answer)
}
