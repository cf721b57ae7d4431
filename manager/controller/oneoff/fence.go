package oneoff

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// FenceTarget is the node to power off.
type FenceTarget struct {
	NodeID, Hostname, Addr string
	// PreparedNodeID is another node that is known to have the fence's image, or "".
	PreparedNodeID string
}

// PlanFence creates the temporary job for one attempt of a fence. All attempts on a node have the same name.
func PlanFence(v *state.View, parent *state.Service, serviceID string, target FenceTarget, now time.Time) ([]state.Change, error) {
	spec, err := copySpec(v, parent, "-fence-", target.NodeID)
	if err != nil {
		return nil, err
	}
	spec.Mode.ReplicatedJob = &swarm.ReplicatedJob{}
	removeTraffic(&spec)
	spec.TaskTemplate.ContainerSpec.Labels[stackspec.OneOffLabel] = parent.Spec.Name
	applyRequest(&spec, api.OneOffRequest{
		Env: []string{"SHOAL_NODE=" + target.Hostname, "SHOAL_NODE_ID=" + target.NodeID, "SHOAL_NODE_ADDR=" + target.Addr},
	})
	placement := cmp.Or(spec.TaskTemplate.Placement, &swarm.Placement{})
	placement.Constraints = append(placement.Constraints, "node.id!="+target.NodeID)
	spec.TaskTemplate.Placement = placement
	if target.PreparedNodeID != "" {
		prepared := schedspec.NodeTerm{Constraints: []string{"node.id==" + target.PreparedNodeID}, Weight: 100}
		spec.Scheduling.NodeAffinity = append(spec.Scheduling.NodeAffinity, prepared)
	}
	spec.TaskTemplate.ContainerSpec.StopGracePeriod = new(time.Duration) // an attempt that is given up must not act later
	if err := validate.CheckSpec(&spec); err != nil {
		return nil, err
	}
	fence := &state.VolumeFence{NodeID: target.NodeID, Epoch: v.Cluster().Era, Index: v.Index()}
	return propose(parent, serviceID, spec, state.OneOff{Fence: fence}, now).Accept(v, nil)
}

// FenceAttempt returns the temporary job with which parent fences a node, or nil.
func FenceAttempt(v *state.View, parent *state.Service, nodeID string) *state.Service {
	for s := range v.OneOffs() {
		if s.OneOff.Fence != nil && s.OneOff.ServiceID == parent.ID && s.OneOff.Fence.NodeID == nodeID {
			return s
		}
	}
	return nil
}

// FenceCovers reports whether the success of an attempt would release a volume.
func FenceCovers(v *state.View, attempt *state.Service, p *state.PersistentVolume) bool {
	wanted := v.FenceOf(p)
	made := attempt.OneOff.Fence
	parent := v.ServiceByName(binding.Fence(v, p).Service())
	if wanted == nil || parent == nil || parent.ID != attempt.OneOff.ServiceID {
		return false
	}
	return made.NodeID == wanted.NodeID && made.Epoch == wanted.Epoch && made.Index >= wanted.Index
}

// isFenceNeeded reports whether a volume waits for an attempt.
func isFenceNeeded(v *state.View, attempt *state.Service) bool {
	volumes := v.AwaitingFence(attempt.OneOff.Fence.NodeID)
	return slices.ContainsFunc(volumes, func(p *state.PersistentVolume) bool { return FenceCovers(v, attempt, p) })
}

// Outcome is the state of an attempt.
type Outcome struct {
	EndedAt      time.Time // zero while it runs or waits
	HasSucceeded bool
	Message      string // never the task's output, which could have credentials
}

// FenceOutcome returns the state of an attempt.
func FenceOutcome(v *state.View, attempt *state.Service) Outcome {
	status := Status(v, attempt)
	if !status.Ended {
		return Outcome{Message: cmp.Or(status.Message, "its task is still starting or running")}
	}
	outcome := Outcome{EndedAt: cmp.Or(query.Deref(v.Task(status.TaskID)).UpdatedAt, attempt.CreatedAt), Message: status.Message}
	if status.ExitCode != nil {
		outcome.HasSucceeded = v.Task(status.TaskID).Status.State == taskstate.Complete
		outcome.Message = fmt.Sprintf("its task has exited with code %d", *status.ExitCode)
	}
	return outcome
}
