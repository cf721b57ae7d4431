package audit

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/internal/text/plain"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

// describeNode words the change of a node. One that takes its tasks away also appears in the timelines of their stacks.
func describeNode(v *state.View, a *state.Audit, changes []state.Change) {
	if a.Topic == "" {
		return
	}
	a.Stacks = []string{""}
	for _, c := range changes {
		if c.Kind() != state.KindNode || v.Node(c.Key()) == nil {
			continue
		}
		old := v.Node(c.Key())
		next, isKept := c.Object().(*state.Node)
		if isKept && nodeVerb(old.Spec, next.Spec) != "" {
			a.Action = plain.Line(nodeVerb(old.Spec, next.Spec)+" node "+query.NodeName(v, old.ID), maxActionBytes)
		}
		isDrained := isKept && next.Spec.Availability == swarm.NodeAvailabilityDrain && old.Spec.Availability != swarm.NodeAvailabilityDrain
		if isDrained || !isKept {
			a.Stacks = appendStacksOnNode(a.Stacks, v, old.ID)
		}
	}
}

func nodeVerb(old, next swarm.NodeSpec) string {
	switch {
	case next.Availability != old.Availability && next.Availability == swarm.NodeAvailabilityDrain:
		return "drained"
	case next.Availability != old.Availability && next.Availability == swarm.NodeAvailabilityPause:
		return "paused"
	case next.Availability != old.Availability:
		return "activated"
	case next.Role != old.Role && next.Role == swarm.NodeRoleManager:
		return "promoted"
	case next.Role != old.Role:
		return "demoted"
	case !maps.Equal(next.Labels, old.Labels):
		return "changed the labels of"
	}
	return ""
}

func appendStacksOnNode(stacks []string, v *state.View, nodeID string) []string {
	for t := range v.TasksOfNode(nodeID) {
		stack, hasOwner := rbac.StackOf(v, t)
		isNew := hasOwner && len(stacks) < maxStacks && !slices.Contains(stacks, stack)
		if isNew && t.Desired <= taskstate.Running {
			stacks = append(stacks, stack)
		}
	}
	return stacks
}

// NodeRemovals yields the names of the nodes that users have removed, with the times.
func NodeRemovals(v *state.View) iter.Seq2[string, time.Time] {
	return func(yield func(string, time.Time) bool) {
		for a := range v.Audits() {
			ref, isRemoval := strings.CutPrefix(a.Call, "DELETE /nodes/")
			if isRemoval && !yield(nameIn(a, state.KindNode, ref), a.Time()) {
				return
			}
		}
	}
}
