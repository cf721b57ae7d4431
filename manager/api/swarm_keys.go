package api

import (
	"net/http"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
)

func (a *API) readRekeying(r *http.Request, version uint64, config swarm.CAConfig) (k control.Rekeying, err error) {
	for _, p := range []struct {
		name string
		role swarm.NodeRole
	}{{"rotateWorkerToken", swarm.NodeRoleWorker}, {"rotateManagerToken", swarm.NodeRoleManager}} {
		wanted, err := boolParam(r, p.name)
		if err != nil {
			return k, err
		}
		if wanted && a.config.RotateTokens == nil {
			return k, apierr.Unsupported(p.name, "remove it")
		}
		if wanted {
			k.Tokens = append(k.Tokens, p.role)
		}
	}
	if k.Relock, err = boolParam(r, "rotateManagerUnlockKey"); err != nil {
		return k, err
	}
	if a.config.NewUnlockKey != nil {
		k.UnlockKey = a.config.NewUnlockKey()
	}
	k.RotateTokens = a.config.RotateTokens
	k.Root, err = a.reconfigure(r, version, config)
	return k, err
}

// reconfigure has the cluster's CA take what is asked of it. nil: all stays.
func (a *API) reconfigure(r *http.Request, version uint64, config swarm.CAConfig) (begin func(*state.Cluster) (*state.Cluster, error), err error) {
	c := a.config.Store.View().Cluster()
	if c != nil && config.ForceRotate == 0 { // omitted, which must not replace the root
		config.ForceRotate = c.Spec.CAConfig.ForceRotate
	}
	if c == nil || config.SigningCACert == "" && config.SigningCAKey == "" && config.ForceRotate == c.Spec.CAConfig.ForceRotate && len(config.ExternalCAs) == 0 {
		return nil, nil
	}
	if a.config.Reconfigure == nil {
		return nil, apierr.Unsupported("CAConfig.SigningCACert, ForceRotate, ExternalCAs", "keep the value returned by GET /swarm")
	}
	if c.Version.Index != version {
		return nil, apierr.OutOfSequence()
	}
	return a.config.Reconfigure(r.Context(), c, config)
}

// lateToken makes a join token that expires, which changes nothing.
func (a *API) lateToken(w http.ResponseWriter, r *http.Request, v *state.View) error {
	if a.config.LateToken == nil {
		return apierr.Unsupported("join-token", "use the join tokens of GET /swarm")
	}
	life, err := time.ParseDuration(r.FormValue("expires"))
	if err != nil {
		return apierr.Invalid("invalid value for expires: %q: expected a duration such as 24h", r.FormValue("expires"))
	}
	if v.Cluster() == nil {
		return apierr.NoCluster()
	}
	token, err := a.config.LateToken(v.Cluster(), r.PathValue("role"), life)
	if err != nil {
		return err
	}
	return writeJSON(w, api.JoinToken{Token: token})
}

// unlockKey tells the key that managers are locked with, if they are.
func (a *API) unlockKey(w http.ResponseWriter, _ *http.Request, v *state.View) error {
	c := v.Cluster()
	if c == nil {
		return apierr.NoCluster()
	}
	var answer swarm.UnlockKeyResponse
	if len(c.UnlockKey) > 0 {
		answer.UnlockKey = a.config.UnlockKeyText(c.UnlockKey)
	}
	return writeJSON(w, answer)
}
