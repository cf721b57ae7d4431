package query

import (
	"fmt"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/rollout"
	"shoal/core/taskstate"
	"shoal/internal/text/constraint"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// taskJoin gives tasks the spec of their revision. What many tasks share is
// looked up once.
type taskJoin struct {
	view      *state.View
	revisions map[revisionKey]*state.Revision
	same      map[revisionKey]state.Difference
	conflicts portConflicts // nil until needed
}

type revisionKey struct {
	serviceID string
	number    uint64
}

// NewTaskJoin returns a TaskJoin for one view.
func NewTaskJoin(v *state.View) *taskJoin {
	return &taskJoin{view: v, revisions: map[revisionKey]*state.Revision{}, same: map[revisionKey]state.Difference{}}
}

func (j *taskJoin) revision(serviceID string, number uint64) *state.Revision {
	key := revisionKey{serviceID, number}
	r, ok := j.revisions[key]
	if !ok {
		r = j.view.Revision(serviceID, number)
		j.revisions[key] = r
	}
	return r
}

// present is what clients see of a task.
func (j *taskJoin) present(t *state.Task) swarm.Task {
	_, message := statusReason(j.view, j.view.Service(t.ServiceID), t)
	out := swarm.Task{
		ID: t.ID, Meta: t.Meta, ServiceID: t.ServiceID, Slot: t.Slot, NodeID: t.NodeID,
		Annotations: swarm.Annotations{Labels: map[string]string{}},
		Status: swarm.TaskStatus{
			Timestamp: t.Status.At, State: t.Status.State.Docker(), Message: message, Err: j.statusError(t),
			PortStatus: swarm.PortStatus{Ports: t.Status.Ports},
		},
		DesiredState: t.Desired.Docker(), GenericResources: t.GenericResources, NetworksAttachments: j.attachments(t),
		JobIteration: t.JobIteration,
	}
	if out.Status.Timestamp.IsZero() {
		out.Status.Timestamp = t.UpdatedAt
	}
	if t.Status.ContainerID != "" || t.Status.ExitCode != 0 {
		out.Status.ContainerStatus = &swarm.ContainerStatus{
			ContainerID: t.Status.ContainerID, PID: t.Status.PID, ExitCode: t.Status.ExitCode,
		}
	}
	if r := j.revision(t.ServiceID, t.Revision); r != nil {
		out.Spec = r.Effective().Spec.TaskTemplate
		out.Spec.Runtime = "" // only services tell it
	}
	if out.Spec.ContainerSpec == nil {
		out.Spec.ContainerSpec = &swarm.ContainerSpec{} // the docker CLI reads its image unasked
	}
	return out
}

// UpToDate reports whether a task needs no replacement to be what its service
// asks for.
func (j *taskJoin) UpToDate(t *state.Task) bool {
	s := j.view.Service(t.ServiceID)
	if s == nil || s.RoleOf(t) != rollout.Active { // so that Docker's clients wait for the promotion
		return false
	}
	if j.view.Partitioned(s, t.Slot) {
		return true
	}
	if t.Outdated || t.Revision == s.Revision {
		return !t.Outdated
	}
	switch j.compare(s, t.Revision) {
	case state.DiffersNot:
		return true
	case state.DiffersInPlacement:
		return j.placeable(s, t.NodeID)
	default:
		return false
	}
}

// compare says how a revision differs from the service's own.
func (j *taskJoin) compare(s *state.Service, number uint64) state.Difference {
	key := revisionKey{s.ID, number}
	if known, ok := j.same[key]; ok {
		return known
	}
	result := j.revision(s.ID, number).DifferenceTo(&s.Spec, j.view.RunOf(s))
	j.same[key] = result
	return result
}

func (j *taskJoin) placeable(s *state.Service, nodeID string) bool {
	n := j.view.Node(nodeID)
	if n == nil || s.Spec.TaskTemplate.Placement == nil {
		return n != nil
	}
	constraints, err := constraint.Parse(s.Spec.TaskTemplate.Placement.Constraints)
	return err == nil && constraint.MatchAll(constraints, scheduler.Facts(n))
}

// Show is present for clients that know shoal's extensions. A task that has none looks as it does in Swarm.
func (j *taskJoin) Show(t *state.Task) any {
	plain := j.present(t)
	out := api.Task{Task: plain, Spec: api.TaskSpec{TaskSpec: plain.Spec}, RoutePort: routePortState(j.view, t)}
	if !t.Status.State.Terminal() {
		out.Warning = isolationWarning(j.view, t)
	}
	if r := j.revision(t.ServiceID, t.Revision); r != nil {
		out.Spec.Run = r.Run
	}
	if t.Status.State == taskstate.Running {
		out.NotReady = notReady(j.view, j.view.Service(t.ServiceID), t)
	}
	if out.Spec.Run == nil && out.NotReady == "" && out.RoutePort == "" && out.Warning == "" {
		return new(plain)
	}
	return new(out)
}

// attachments are what clients see of the networks of a task.
func (j *taskJoin) attachments(t *state.Task) (list []swarm.NetworkAttachment) {
	for _, on := range t.Networks {
		n := j.view.Network(on.NetworkID)
		if n == nil {
			continue // removed by force, or after the task has ended
		}
		a := swarm.NetworkAttachment{Network: n.Network, Addresses: []string{}}
		for _, p := range on.Addrs {
			a.Addresses = append(a.Addresses, p.String())
		}
		if n.Spec.Ingress {
			// Its addresses there are those on its node's gateway network.
			for _, addr := range t.Status.Addrs {
				if addr.Is6() && !n.Spec.IPv6Enabled {
					continue // service discovery would list the task twice
				}
				a.Addresses = append(a.Addresses, fmt.Sprintf("%s/%d", addr, j.meshBits(t.NodeID, addr.Is4())))
			}
		}
		list = append(list, a)
	}
	return list
}

// meshBits is the length of a node's gateway subnet of one family.
func (j *taskJoin) meshBits(nodeID string, v4 bool) int {
	if n := j.view.Node(nodeID); n != nil {
		for _, p := range n.Mesh {
			if p.Addr().Is4() == v4 {
				return p.Bits()
			}
		}
	}
	return 0
}
