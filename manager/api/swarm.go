package api

import (
	"net/http"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/control"
	"shoal/manager/query"
	"shoal/manager/validate"
	"shoal/raftstore/state"
)

func (a *API) inspectSwarm(w http.ResponseWriter, r *http.Request) error {
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	c := v.Cluster()
	if c == nil {
		return apierr.NoCluster()
	}
	out := swarm.Swarm{ClusterInfo: query.PresentCluster(c)}
	out.JoinTokens.Worker, out.JoinTokens.Manager = a.config.Tokens(v)
	if c.Rebalance != "" || c.StandbyAfter != 0 {
		return writeJSON(w, api.Swarm{Swarm: out, Spec: query.PresentSpec(c, out.Spec)})
	}
	return writeJSON(w, out)
}

func (a *API) updateSwarm(w http.ResponseWriter, r *http.Request) error {
	var sent api.SwarmSpec
	body, err := readJSON(w, r, &sent)
	if err != nil {
		return err
	}
	if err := validate.Swarm(sent); err != nil {
		return err
	}
	version, err := versionParam(r, "swarm")
	if err != nil {
		return err
	}
	keys, err := a.readRekeying(r, version, sent.CAConfig)
	if err != nil {
		return err
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := control.PlanSwarmUpdate(v, version, sent, keys)
		return changes, outcome{status: http.StatusOK}, err
	})
}
