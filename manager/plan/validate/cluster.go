package validate

import (
	"cmp"
	"reflect"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
)

// minStandbyAfter is above what a restart of the daemon takes.
const minStandbyAfter = 30 * time.Second

// Swarm checks shoal's cluster settings.
func Swarm(s api.SwarmSpec) error {
	if d := query.Deref(s.StandbyAfter); d != 0 && d < minStandbyAfter {
		return apierr.Invalid("invalid StandbyAfter: %s, it must be 0 for the default, or at least %s", d, minStandbyAfter)
	}
	return validateRebalance(s.Rebalance)
}

// CheckNewSwarm checks the spec of a cluster that is to be made, against the one
// that it would have by default: what cannot be changed later cannot be given
// at first either.
func CheckNewSwarm(defaults, spec swarm.Spec) error {
	if spec.Name == "" {
		spec.Name = defaults.Name
	}
	_, err := MergeSwarmSpec(defaults, spec)
	return err
}

// MergeSwarmSpec checks a new spec. Fields that are zero keep their value:
// Swarm would store the zero, which it then takes for the default or, worse,
// does not.
func MergeSwarmSpec(old, spec swarm.Spec) (swarm.Spec, error) {
	if spec.Name == "" { // python3-docker sends none
		spec.Name = "default"
	}
	if spec.Name != "default" {
		return spec, apierr.RPCInvalid("modification of cluster name is not allowed")
	}
	if spec.Labels == nil {
		spec.Labels = old.Labels
	}
	dropEmpty(reflect.ValueOf(&spec))
	if spec.Labels == nil {
		spec.Labels = map[string]string{}
	}
	if spec.Orchestration.TaskHistoryRetentionLimit == nil {
		spec.Orchestration = old.Orchestration
	}
	switch {
	case spec.Dispatcher.HeartbeatPeriod < 0:
		return spec, apierr.RPCInvalid("heartbeat time period cannot be a negative duration")
	case spec.Raft.ElectionTick < 0 || spec.Raft.HeartbeatTick < 0:
		return spec, apierr.RPCInvalid("Raft.ElectionTick and Raft.HeartbeatTick cannot be negative")
	}
	keepTuning(old, &spec)
	spec.CAConfig.ForceRotate = cmp.Or(spec.CAConfig.ForceRotate, old.CAConfig.ForceRotate)
	if spec.CAConfig.NodeCertExpiry == 0 {
		spec.CAConfig.NodeCertExpiry = old.CAConfig.NodeCertExpiry
	}
	if len(spec.CAConfig.ExternalCAs) == 0 {
		spec.CAConfig.ExternalCAs = old.CAConfig.ExternalCAs
	}
	if d := spec.CAConfig.NodeCertExpiry; d != 0 && d < time.Hour {
		return spec, apierr.RPCInvalid("minimum certificate expiry time is: %s", time.Hour)
	}
	spec.CAConfig.SigningCACert, spec.CAConfig.SigningCAKey = "", "" // Reconfigure has taken them
	return spec, nil
}

// keepTuning fills in the Raft, heartbeat and log settings that spec omits. They are stored so
// that tools which compare them see no change; see [SwarmWarnings].
func keepTuning(old swarm.Spec, spec *swarm.Spec) {
	spec.TaskDefaults = cmp.Or(spec.TaskDefaults, old.TaskDefaults)
	spec.Dispatcher = cmp.Or(spec.Dispatcher, old.Dispatcher)
	spec.Raft = swarm.RaftConfig{
		SnapshotInterval:           cmp.Or(spec.Raft.SnapshotInterval, old.Raft.SnapshotInterval),
		KeepOldSnapshots:           cmp.Or(spec.Raft.KeepOldSnapshots, old.Raft.KeepOldSnapshots),
		LogEntriesForSlowFollowers: cmp.Or(spec.Raft.LogEntriesForSlowFollowers, old.Raft.LogEntriesForSlowFollowers),
		ElectionTick:               cmp.Or(spec.Raft.ElectionTick, old.Raft.ElectionTick),
		HeartbeatTick:              cmp.Or(spec.Raft.HeartbeatTick, old.Raft.HeartbeatTick),
	}
}

// Node checks the spec of a node.
func Node(spec swarm.NodeSpec) error {
	switch spec.Role {
	case swarm.NodeRoleWorker, swarm.NodeRoleManager:
	default:
		return apierr.Invalid("invalid Role: %q", spec.Role)
	}
	switch spec.Availability {
	case swarm.NodeAvailabilityActive, swarm.NodeAvailabilityPause, swarm.NodeAvailabilityDrain:
	default:
		return apierr.Invalid("invalid Availability: %q", spec.Availability)
	}
	for k := range spec.Labels {
		if k == "" {
			return apierr.Invalid("invalid Labels: a label needs a key")
		}
	}
	return nil
}
