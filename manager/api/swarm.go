package api

import (
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"reflect"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/raftstore/state"
)

func (a *API) inspectSwarm(w http.ResponseWriter, r *http.Request) error {
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	c := v.Cluster()
	if c == nil {
		return noCluster()
	}
	out := swarm.Swarm{ClusterInfo: PresentCluster(c)}
	out.JoinTokens.Worker, out.JoinTokens.Manager = a.config.Tokens(v)
	if c.Rebalance != "" || c.StandbyAfter != 0 {
		return writeJSON(w, api.Swarm{Swarm: out, Spec: presentSpec(c, out.Spec)})
	}
	return writeJSON(w, out)
}

// minStandbyAfter is above what a restart of the daemon takes.
const minStandbyAfter = 30 * time.Second

func presentSpec(c *state.Cluster, spec swarm.Spec) api.SwarmSpec {
	out := api.SwarmSpec{Spec: spec}
	if c.Rebalance != "" {
		out.Rebalance = &c.Rebalance
	}
	if c.StandbyAfter != 0 {
		out.StandbyAfter = &c.StandbyAfter
	}
	return out
}

func validateSwarm(s api.SwarmSpec) error {
	if d := deref(s.StandbyAfter); d != 0 && d < minStandbyAfter {
		return invalid("invalid StandbyAfter: %s, it must be 0 for the default, or at least %s", d, minStandbyAfter)
	}
	return validateRebalance(s.Rebalance)
}

// noCluster reports that the cluster has not been created yet: status 503.
func noCluster() error {
	return errdefs.ErrUnavailable.WithMessage(`This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.`)
}

// PresentCluster is what clients see of the cluster: everything but its keys.
func PresentCluster(c *state.Cluster) swarm.ClusterInfo {
	out := c.ClusterInfo // RootKey, TokenKey, GossipKeys, OverlayKeys and Tokens stay behind
	out.Spec.CAConfig.SigningCACert, out.Spec.CAConfig.SigningCAKey = "", ""
	if out.Spec.Labels == nil {
		out.Spec.Labels = map[string]string{}
	}
	if out.TLSInfo.TrustRoot == "" {
		out.TLSInfo = tlsInfo(c.RootCert)
	}
	return out
}

func tlsInfo(rootPEM []byte) swarm.TLSInfo {
	info := swarm.TLSInfo{TrustRoot: string(rootPEM)}
	if block, _ := pem.Decode(rootPEM); block != nil {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			info.CertIssuerSubject, info.CertIssuerPublicKey = cert.RawSubject, cert.RawSubjectPublicKeyInfo
		}
	}
	return info
}

func (a *API) updateSwarm(w http.ResponseWriter, r *http.Request) error {
	var sent api.SwarmSpec
	body, err := readJSON(w, r, &sent)
	if err != nil {
		return err
	}
	if err := validateSwarm(sent); err != nil {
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
		changes, err := planSwarmUpdate(v, version, sent, keys)
		return changes, outcome{status: http.StatusOK}, err
	})
}

// planSwarmUpdate replaces the cluster's spec, and keys of it.
func planSwarmUpdate(v *state.View, version uint64, sent api.SwarmSpec, keys rekeying) ([]state.Change, error) {
	old := v.Cluster()
	if old == nil {
		return nil, noCluster()
	}
	spec, err := mergeSwarmSpec(old.Spec, sent.Spec)
	if err != nil {
		return nil, err
	}
	if version != old.Version.Index {
		return nil, outOfSequence()
	}
	c := *old
	c.Spec = spec
	if sent.Rebalance != nil {
		c.Rebalance = *sent.Rebalance
	}
	if sent.StandbyAfter != nil {
		c.StandbyAfter = *sent.StandbyAfter
	}
	next, err := keys.apply(&c)
	if err != nil {
		return nil, err
	}
	return []state.Change{state.Put(next)}, nil
}

// CheckNewSwarm checks the spec of a cluster that is to be made, against the one
// that it would have by default: what cannot be changed later cannot be given
// at first either.
func CheckNewSwarm(defaults, spec swarm.Spec) error {
	if spec.Name == "" {
		spec.Name = defaults.Name
	}
	_, err := mergeSwarmSpec(defaults, spec)
	return err
}

// mergeSwarmSpec checks a new spec. Fields that are zero keep their value:
// Swarm would store the zero, which it then takes for the default or, worse,
// does not.
func mergeSwarmSpec(old, spec swarm.Spec) (swarm.Spec, error) {
	if spec.Name == "" { // python3-docker sends none
		spec.Name = "default"
	}
	if spec.Name != "default" {
		return spec, rpcInvalid("modification of cluster name is not allowed")
	}
	dropEmpty(reflect.ValueOf(&spec))
	if spec.Labels == nil {
		spec.Labels = map[string]string{}
	}
	if spec.Orchestration.TaskHistoryRetentionLimit == nil {
		spec.Orchestration = old.Orchestration
	}
	if err := mergeFixed(old, &spec); err != nil {
		return spec, err
	}
	if spec.CAConfig.NodeCertExpiry == 0 {
		spec.CAConfig.NodeCertExpiry = old.CAConfig.NodeCertExpiry
	}
	if len(spec.CAConfig.ExternalCAs) == 0 {
		spec.CAConfig.ExternalCAs = old.CAConfig.ExternalCAs
	}
	if d := spec.CAConfig.NodeCertExpiry; d != 0 && d < time.Hour {
		return spec, rpcInvalid("minimum certificate expiry time is: %s", time.Hour)
	}
	if err := checkLaterSwarm(old, spec); err != nil {
		return spec, err
	}
	spec.CAConfig.SigningCACert, spec.CAConfig.SigningCAKey = "", "" // Reconfigure has taken them
	return spec, nil
}

// mergeFixed refuses to change what the managers have built in.
func mergeFixed(old swarm.Spec, spec *swarm.Spec) error {
	if spec.Dispatcher.HeartbeatPeriod < 0 {
		return rpcInvalid("heartbeat time period cannot be a negative duration")
	}
	if d := spec.Dispatcher.HeartbeatPeriod; d != 0 && d != old.Dispatcher.HeartbeatPeriod {
		return unsupported("Dispatcher.HeartbeatPeriod", "the heartbeat timeout is fixed at 8 s; keep the value returned by GET /swarm")
	}
	spec.Dispatcher = old.Dispatcher
	given, fixed := spec.Raft, old.Raft
	for _, f := range []struct {
		name    string
		changed bool
	}{
		{"SnapshotInterval", given.SnapshotInterval != 0 && given.SnapshotInterval != fixed.SnapshotInterval},
		{"KeepOldSnapshots", given.KeepOldSnapshots != nil && *given.KeepOldSnapshots != deref(fixed.KeepOldSnapshots)},
		{"LogEntriesForSlowFollowers", given.LogEntriesForSlowFollowers != 0 && given.LogEntriesForSlowFollowers != fixed.LogEntriesForSlowFollowers},
		{"ElectionTick", given.ElectionTick != 0 && given.ElectionTick != fixed.ElectionTick},
		{"HeartbeatTick", given.HeartbeatTick != 0 && given.HeartbeatTick != fixed.HeartbeatTick},
	} {
		if f.changed {
			return unsupported("Raft."+f.name, "keep the value returned by GET /swarm")
		}
	}
	spec.Raft = fixed
	return nil
}

func deref[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// checkLaterSwarm refuses what a later version will do.
func checkLaterSwarm(old, spec swarm.Spec) error {
	if !reflect.DeepEqual(spec.TaskDefaults.LogDriver, old.TaskDefaults.LogDriver) {
		return unsupported("TaskDefaults.LogDriver", "set TaskTemplate.LogDriver of each service")
	}
	return nil
}
