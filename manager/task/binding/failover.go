package binding

import (
	"cmp"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

// FailoverMounts returns a volume of a spec that has automatic failover, and one that would stay
// behind on the lost node. Either may be "".
func FailoverMounts(v *state.View, spec *swarm.ServiceSpec) (failsOver, stays string) {
	var reserved string // shared storage that a fence would not release
	hasFence := false
	for _, m := range trackedMounts(v, spec, &state.Task{Slot: 1}) {
		claim := v.VolumeClaim(m.Source)
		if claim == nil {
			if !m.Cluster {
				stays = m.Source
			}
			continue
		}
		class, _ := v.VolumeClass(claim.Spec.Class)
		switch {
		case claim.Spec.Failover != nil:
			failsOver = m.Source
			hasFence = hasFence || !class.Driver.Local()
		case class.Driver.Local():
			stays = m.Source
		case need{Mount: m, claim: claim}.attaches():
			reserved = m.Source
		}
	}
	if hasFence {
		stays = cmp.Or(stays, reserved)
	}
	return failsOver, stays
}

// Drained reports whether the node of a volume is drained.
func Drained(v *state.View, p *state.PersistentVolume) bool {
	n := v.Node(p.Location.NodeID)
	return n != nil && n.Spec.Availability == swarm.NodeAvailabilityDrain
}

// StandbyIsCurrent reports whether the standby copy of a volume was made after its last task had ended.
func StandbyIsCurrent(v *state.View, p *state.PersistentVolume) bool {
	if p.IdleSince.IsZero() || v.VolumeHasTasks(p) {
		return false
	}
	for s := range v.VolumeSnapshots(p.ID) {
		if s.Standby && s.SourceID == p.Location.ID && s.StartedAt.After(p.IdleSince) {
			return true
		}
	}
	return false
}

// NeedsFinalRefresh reports whether a drain has stopped the tasks of a volume, and its standby copy lacks their last writes.
func NeedsFinalRefresh(v *state.View, p *state.PersistentVolume) bool {
	claim := v.ClaimOf(p)
	hasDatedStandby := claim != nil && claim.Spec.Standby != nil
	return hasDatedStandby && Drained(v, p) && !v.VolumeHasTasks(p) && !StandbyIsCurrent(v, p)
}

// FailedFinalRefresh returns the last refresh that began after the last task of a volume had ended, if it failed.
func FailedFinalRefresh(v *state.View, p *state.PersistentVolume) (failed *state.VolumeOperation) {
	for op := range v.OperationsOfVolume(p.ID) {
		isFinal := op.Type == state.OperationStandby && !p.IdleSince.IsZero() && op.CreatedAt.After(p.IdleSince)
		isNewest := failed == nil || op.UpdatedAt.After(failed.UpdatedAt)
		if isFinal && isNewest && op.Error != "" {
			failed = op
		}
	}
	return failed
}
