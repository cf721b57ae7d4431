package scheduler

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func refuseVolumes(n *nodeInfo, d *demand, _ string) string {
	if d.request == nil {
		return ""
	}
	return d.request.Fits(n.node)
}

// refuseAnchored records why the node of a task's volume cannot take the task.
func (g *group) refuseAnchored(t *state.Task, d *demand) {
	v, p := g.draft.View(), d.request.Anchors[0]
	problem := ""
	switch n := v.Node(p.Location.NodeID); {
	case n == nil:
		problem = ", which was removed"
	case n.Status.State != swarm.NodeStateReady:
		problem = ", which is " + string(n.Status.State)
	case n.Spec.Availability != swarm.NodeAvailabilityActive:
		problem = ", which has availability " + string(n.Spec.Availability)
	default:
		problem = ": " + g.nodes.nodes[n.ID].reject(d, t.ServiceID)
	}
	reason, relation := taskstate.ReasonNoNode, " is on node "
	elsewhere := func(info *nodeInfo) *candidate { return g.look(info, g.demand, g.key, map[string]int{}) }
	if !p.Location.Driver.Local() && len(g.all(elsewhere)) > 0 {
		reason, relation = taskstate.ReasonVolumeAttached, binding.AttachedTo
	}
	g.refuse(t, reason, noSuitableNode(fmt.Sprint("volume ", p.Name, relation, binding.Hostname(v, p), problem)))
}

// bindTask adds an assigned task and the bindings of its volumes to a draft, and returns
// those changes. It reports false if the volumes do not allow the task's node.
func bindTask(draft *state.Draft, t *state.Task, now time.Time) ([]state.Change, bool) {
	v := draft.View()
	var changes []state.Change
	if r := binding.Resolve(v, v.Task(t.ID)); r != nil {
		node := v.Node(t.NodeID)
		if binding.Down(node) || r.Fits(node) != "" { // on a down node, earlier tasks may still be running
			return nil, false
		}
		t.Volumes, changes = r.Bind(node, now)
	}
	changes = append(changes, state.Put(t))
	return changes, draft.Add(changes) == nil
}

// lastPuts drops the changes that a later one overwrites, since replicas share volumes.
func lastPuts(changes []state.Change) []state.Change {
	last := map[string]state.Object{}
	for _, c := range changes {
		if o := c.Object(); o != nil {
			last[o.Key()] = o
		}
	}
	return slices.DeleteFunc(changes, func(c state.Change) bool { return c.Object() != nil && last[c.Object().Key()] != c.Object() })
}

// adopt binds the tasks that were placed before the cluster tracked volumes. It runs
// before the first placement, which could otherwise take a slot away from its data.
func (s *Scheduler) adopt(ctx context.Context) error {
	var ids []string
	for service := range s.store.View().Services() {
		if len(binding.Mounts(&service.Spec.TaskTemplate)) > 0 {
			ids = append(ids, service.ID)
		}
	}
	return controller.Isolate(ctx, ids, func(ids []string) (int, error) {
		if changes, err := binding.Adopt(s.store.View(), ids[0], 1); err != nil || len(changes) == 0 {
			return 1, err
		}
		return 0, s.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
			changes, err := binding.Adopt(v, ids[0], maxChanges)
			return lastPuts(changes), err
		})
	}, func(id string, err error) {
		s.log.Error("failed to adopt the volumes of a service", "service", id, "error", err)
	})
}

func refuseFenced(n *nodeInfo, _ *demand, _ string) string {
	if n.awaitsFence {
		return "waiting to be fenced"
	}
	return ""
}

func fixFenced(_ *adviser, n *nodeInfo) []fault {
	return []fault{{{Kind: AwaitFence, NodeID: n.node.ID}}}
}
