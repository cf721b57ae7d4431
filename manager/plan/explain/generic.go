package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// genericText says which generic resource a node lacks, and who holds it.
func genericText(v *state.View, s scheduler.Step) string {
	if s.Kind == scheduler.AdvertiseGeneric {
		return strings.TrimSpace("does not advertise " + s.Key + " " + s.Value)
	}
	text := fmt.Sprintf("has %d %s free, the task reserves %d", max(s.Free, 0), s.Key, s.Was)
	if s.Value != "" {
		text += " including " + s.Value
	}
	if len(s.Holders) > 0 {
		text += " (in use by " + holderText(v, s) + ")"
	}
	if s.Stopping {
		text += " (tasks that are stopping still hold some)"
	}
	return text
}

// genericFixes returns the remedies other than a smaller reservation.
func genericFixes(v *state.View, t *state.Task, refusals []scheduler.Refusal) []string {
	var reorder, release, advertise string
	for _, r := range refusals {
		s := r.Steps[0]
		switch {
		case len(r.Steps) > 1, s.Stopping:
		case r.Lacks(scheduler.LowerGeneric, scheduler.ReleaseGeneric) && blocksOwnUpdate(v, t, r.NodeID):
			reorder = "shoal service update --force --update-order stop-first --rollback-order stop-first " + serviceName(v, t.ServiceID) +
				" # start-first needs a spare " + s.Key
		case s.Kind == scheduler.ReleaseGeneric && len(s.Holders) > 0:
			release = fmt.Sprintf("scale down %s to release its %s", holderText(v, s), s.Key)
		case s.Kind == scheduler.ReleaseGeneric:
			release = cmp.Or(release, fmt.Sprintf("request at most %d %s", s.Amount, s.Key))
		case s.Kind == scheduler.AdvertiseGeneric:
			advertise = "if a node has the device, add it to node-generic-resources in its /etc/docker/daemon.json and restart Docker"
		}
	}
	return slices.DeleteFunc([]string{reorder, release, advertise}, func(fix string) bool { return fix == "" })
}

// blocksOwnUpdate reports whether the task that t replaces keeps its resources on a node until t runs.
func blocksOwnUpdate(v *state.View, t *state.Task, nodeID string) bool {
	spec := query.Deref(v.Service(t.ServiceID)).Spec
	if query.Deref(spec.UpdateConfig).Order != swarm.UpdateOrderStartFirst && query.Deref(spec.RollbackConfig).Order != swarm.UpdateOrderStartFirst {
		return false
	}
	for o := range v.TasksOfSlot(t.ServiceID, t.Slot) {
		if o.NodeID == nodeID && o.Desired == taskstate.Running && o.Status.State == taskstate.Running && len(o.GenericResources) > 0 {
			return true
		}
	}
	return false
}
