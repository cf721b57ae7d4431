package binding

import (
	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

// FailoverMounts returns a volume of a spec that has automatic failover, and one that would stay
// behind on the lost node. Either may be "".
func FailoverMounts(v *state.View, spec *swarm.ServiceSpec) (failsOver, stays string) {
	for _, m := range trackedMounts(v, spec, &state.Task{Slot: 1}) {
		claim := v.VolumeClaim(m.Source)
		switch {
		case claim == nil && !m.Cluster:
			stays = m.Source
		case claim == nil:
		case claim.Spec.Failover != nil:
			failsOver = m.Source
		default:
			if class, _ := v.VolumeClass(claim.Spec.Class); class.Driver.Local() {
				stays = m.Source
			}
		}
	}
	return failsOver, stays
}
