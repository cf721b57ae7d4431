package api

import (
	"encoding/json"
	"net/http"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

func (a *API) inspectSwarm(w http.ResponseWriter, _ *http.Request, v *state.View) error {
	c := v.Cluster()
	if c == nil {
		return apierr.NoCluster()
	}
	out := swarm.Swarm{ClusterInfo: query.PresentCluster(c)}
	out.JoinTokens.Worker, out.JoinTokens.Manager = a.config.Tokens(v)
	extended := api.Swarm{Swarm: out, Spec: query.PresentSpec(c, out.Spec), SwitchingEncryption: c.Transport.Step != c.Transport.Goal()}
	if !c.RestoredAt.IsZero() {
		extended.AccessSuspended = new(c.SuspendsAccess())
		extended.RestoredAt = c.RestoredAt
		extended.Rebuilding = c.Rebuilding
		extended.TrialRebuild = c.TrialRebuild
	}
	if pool := allocator.MeshPool(c); pool != allocator.DefaultMeshPool() {
		extended.MeshPool = pool
	}
	hasSettings := c.Rebalance != "" || c.StandbyAfter != 0 || c.Transport != (state.Transport{}) || extended.MeshPool.IsValid()
	if hasSettings || extended.AccessSuspended != nil {
		return writeJSON(w, extended)
	}
	return writeJSON(w, out)
}

func (a *API) updateSwarm(w http.ResponseWriter, r *http.Request, sent api.SwarmSpec, body []byte) error {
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
	keepAutolock := omitsAutolock(body)
	var warnings []string
	out, err := a.write(r, body, func(v *state.View) ([]state.Change, outcome, error) {
		spec := sent
		if c := v.Cluster(); c != nil {
			warnings = validate.SwarmWarnings(c.Spec, spec.Spec)
			if keepAutolock {
				spec.EncryptionConfig = c.Spec.EncryptionConfig
			}
		}
		changes, err := control.PlanSwarmUpdate(v, version, spec, keys)
		return changes, outcome{status: http.StatusOK}, err
	})
	if err != nil {
		return err
	}
	WarnIneffective(w, warnings)
	writeBody(w, out.status, out.body)
	return nil
}

// omitsAutolock reports whether a cluster spec says nothing about autolock. Docker's type
// cannot distinguish that from false.
func omitsAutolock(body []byte) bool {
	var spec struct {
		EncryptionConfig struct{ AutoLockManagers *bool }
	}
	_ = json.Unmarshal(body, &spec) // it has been decoded before, or is empty
	return spec.EncryptionConfig.AutoLockManagers == nil
}

// WarnIneffective reports cluster settings that have no effect, as [WarnUnknownFields] does.
func WarnIneffective(w http.ResponseWriter, warnings []string) {
	for _, warning := range warnings {
		w.Header().Add(warningHeader, warning)
	}
}
