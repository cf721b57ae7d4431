package operation

import (
	"cmp"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// inClass returns a volume as it will be after a move to another class.
func (pl *Planner) inClass(p *state.PersistentVolume, m volumespec.Move) (*state.PersistentVolume, error) {
	claim := pl.v.ClaimOf(p)
	if claim == nil {
		return nil, apierr.Invalid(`volume %s is a plain volume, which has no class; add x-claim to it, or run "shoal volume create %s"`, pl.ref(p), p.Name)
	}
	spec := claim.Spec
	spec.Class = m.Class
	spec.Size = cmp.Or(m.Size, spec.Size)
	class, err := control.CheckClassChange(pl.v, claim, spec)
	if err != nil {
		return nil, err
	}
	if !class.Driver.Local() {
		return nil, apierr.At("Class", apierr.Invalid(
			`class %s uses shared storage; copy the volume to a new claim with "shoal volume create --from"`, class.Name))
	}
	if p.Class == class.Name && p.Location.Driver == class.Driver && p.Location.Path == class.Path {
		return nil, apierr.Conflict(`volume %s is already in class %s; omit --class, or change its size with "shoal volume resize"`, pl.ref(p), class.Name)
	}
	next := *p
	next.Class = class.Name
	next.Location.Storage = class.Storage
	next.Location.External = false
	next.Location.Size = max(spec.Size, p.Location.Size)
	return &next, nil
}

// staysOnNode reports whether a move to another class keeps a volume on its node. Without a target,
// it does if the node provides the class and may start the tasks again.
func (pl *Planner) staysOnNode(p *state.PersistentVolume, m volumespec.Move) (bool, error) {
	n, _ := pl.findTarget(cmp.Or(m.Node, p.Location.NodeID)) // the search for the target reports the error
	if n == nil || n.ID != p.Location.NodeID {
		return false, nil
	}
	isActive := n.Spec.Availability == swarm.NodeAvailabilityActive
	if m.Node == "" {
		class, _ := pl.v.VolumeClass(m.Class) // inClass refuses an unknown one
		return isActive && binding.CanProvision(pl.v, class, n, 0) == nil, nil
	}
	if !isActive {
		return false, apierr.Conflict("the availability of node %s is %s; make it active, or omit --to", m.Node, n.Spec.Availability)
	}
	return true, nil
}

// destination describes where a move puts a volume.
func destination(hostname string, part state.VolumePart) string {
	if part.Class == "" {
		return hostname
	}
	return "class " + part.Class + " on " + hostname
}
