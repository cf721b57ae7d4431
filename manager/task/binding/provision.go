package binding

import (
	"fmt"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/internal/text/constraint"
	"shoal/raftstore/state"
)

// CanProvision returns why a node cannot hold a new volume of a class, or nil. The
// message does not name the node, so that the scheduler can count equal ones.
func CanProvision(v *state.View, class volumespec.Class, node *state.Node, size int64) error {
	if err := canMount(class, node); err != nil || !class.Driver.Local() {
		return err
	}
	space, known := v.UnreservedSpace(node.ID, class.Path)
	switch {
	case !v.HasReported(node.ID):
		return refusal("storage not reported yet")
	case !known:
		return refusal("missing directory %s of volume class %s", class.Path, class.Name)
	case class.Driver == volumespec.XFS && !slices.Contains(v.NodeStorage(node.ID).Tools, volumerpc.XFSProgs):
		return refusal("missing %s for volume class %s", volumerpc.XFSProgs, class.Name)
	case size > space:
		return refusal("insufficient disk space")
	}
	return nil
}

func canMount(class volumespec.Class, node *state.Node) error {
	if !HasAgent(node) {
		return refusal("shoal version does not support volume claims")
	}
	if !meets(node, class.Constraints) {
		return refusal("constraints of volume class %s not satisfied", class.Name)
	}
	return nil
}

func refusal(format string, args ...any) error {
	return errdefs.ErrFailedPrecondition.WithMessage(fmt.Sprintf(format, args...))
}

// HasAgent reports whether a node manages volumes. Older ones only mount plain volumes.
func HasAgent(n *state.Node) bool {
	return slices.Contains(n.Capabilities, assignment.CapabilityVolumes)
}

func meets(n *state.Node, constraints []string) bool {
	parsed, err := constraint.Parse(constraints)
	return err == nil && constraint.MatchAll(parsed, n.Facts())
}

// allows reports whether a node, which may be nil, meets the constraints of a service.
func allows(spec *swarm.ServiceSpec, n *state.Node) bool {
	placement := spec.TaskTemplate.Placement
	return n != nil && (placement == nil || meets(n, placement.Constraints))
}

// Away reports whether tasks cannot stay on a node.
func Away(n *state.Node) bool {
	return Down(n) || n.Spec.Availability == swarm.NodeAvailabilityDrain
}

// Down reports whether a node is down or was removed.
func Down(n *state.Node) bool { return n == nil || n.Status.State == swarm.NodeStateDown }
