package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/manager/task/orchestrator/update"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

func budgetFixes(s *state.Service, status disruption.Status, why *finding) {
	if status.Available < status.Expected {
		why.fix("wait for the unavailable tasks, or repair them: shoal service ps " + s.Spec.Name)
	}
	allowed := max(status.Expected-status.Available, 0) + 1
	why.fix(fmt.Sprintf("shoal service update --disruption max_unavailable=%d %s", allowed, s.Spec.Name))
}

// blockedEviction is a service whose budget keeps tasks on a node that they are to leave.
type blockedEviction struct {
	service  *state.Service
	status   disruption.Status
	node     *state.Node
	eviction string // why they are to leave
}

func (b blockedEviction) text(v *state.View) string {
	return fmt.Sprintf("node %s %s, but the disruption budget of service %s keeps tasks on it: %v",
		query.HostnameOf(v, b.node.ID), b.eviction, b.service.Spec.Name, b.status)
}

func (b blockedEviction) fixes(v *state.View, why *finding) {
	if b.node.Spec.Availability == swarm.NodeAvailabilityDrain && !orchestrator.StopsFirst(v, b.service) {
		why.fix("shoal node drain --wait " + query.HostnameOf(v, b.node.ID) + " # starts each replacement first")
	}
	budgetFixes(b.service, b.status, why)
}

// blockedOn returns the services, or just the given one, whose budgets keep tasks on a node.
func blockedOn(v *state.View, n *state.Node, only *state.Service) []blockedEviction {
	blocked := blockedMoves(v, n, only)
	if n.Spec.Availability != swarm.NodeAvailabilityDrain && len(n.Taints) == 0 {
		return blocked
	}
	leaving := map[*state.Service][]*state.Task{}
	for t := range v.TasksOfNode(n.ID) {
		s := v.Service(t.ServiceID)
		if s != nil && s.Scheduling != nil && (only == nil || s == only) && disruption.Eviction(n, s) != "" && !orchestrator.StartsFirstOn(v, s, n) {
			leaving[s] = append(leaving[s], t)
		}
	}
	for _, tasks := range leaving {
		if s, status := disruption.Blocking(v, tasks); s != nil {
			blocked = append(blocked, blockedEviction{s, status, n, disruption.Eviction(n, s)})
		}
	}
	slices.SortFunc(blocked, func(a, b blockedEviction) int { return strings.Compare(a.service.Spec.Name, b.service.Spec.Name) })
	return blocked
}

// blockedMoves is blockedOn for a drain that takes the node's volumes along.
func blockedMoves(v *state.View, n *state.Node, only *state.Service) (blocked []blockedEviction) {
	for op := range v.ActiveVolumeOperations() {
		if op.Done || op.Drain == nil || op.Drain.NodeID != n.ID {
			continue
		}
		for _, id := range op.Drain.Moves {
			move := v.VolumeOperation(id)
			if move == nil || move.Done || !move.HeldAt.IsZero() {
				continue
			}
			if s, status := disruption.BlockingMove(v, move); s != nil && (only == nil || s == only) {
				blocked = append(blocked, blockedEviction{s, status, n, "is being drained with its data"})
			}
		}
	}
	return slices.Compact(blocked)
}

// explainEvictions adds the taints of a node, and the budgets that keep tasks on it.
func explainEvictions(v *state.View, n *state.Node, why *finding) {
	for _, taint := range n.Taints {
		why.Evidence = append(why.Evidence, "taint: "+taint.String())
	}
	for _, b := range blockedOn(v, n, nil) {
		if why.Cause != "" {
			why.Evidence = append(why.Evidence, b.text(v))
			continue
		}
		why.Cause = b.text(v)
		b.fixes(v, why)
	}
}

// explainPolicy adds what the order, the partition and the budget of a service hold back.
// calm means that no task is the cause already.
func explainPolicy(v *state.View, s *state.Service, calm bool, why *finding) {
	if s.Scheduling == nil {
		return
	}
	explainOrdinals(v, s, calm, why)
	status, ok := disruption.Of(v, s)
	if !ok {
		return
	}
	why.Evidence = append(why.Evidence, fmt.Sprintf("disruption budget: %v; %d more may stop", status, status.Allowed()))
	if update.Active(s) && !status.AllowsUpdate() {
		why.Evidence = append(why.Evidence, "the update stops no available task until the disruption budget allows it")
	}
	for n := range v.Nodes() {
		for _, b := range blockedOn(v, n, s) {
			if !calm {
				why.Evidence = append(why.Evidence, b.text(v))
				continue
			}
			why.Cause, calm = b.text(v), false
			b.fixes(v, why)
		}
	}
}

func explainOrdinals(v *state.View, s *state.Service, calm bool, why *finding) {
	if !v.HasIdentity(s.ID, s.Revision) {
		return
	}
	exists, kept := map[int]bool{}, map[int]bool{}
	for t := range v.TasksOfService(s.ID) {
		if t.Desired < taskstate.Remove {
			exists[t.Slot] = true
		}
		if t.Desired <= taskstate.Complete && v.Partitioned(s, t.Slot) && v.DifferenceOf(s, t.Revision) == state.Differs {
			kept[t.Slot] = true
		}
	}
	next := 1
	for exists[next] {
		next++
	}
	if replicas := query.Deref(query.Deref(s.Spec.Mode.Replicated).Replicas); s.Scheduling.Ordered && next > 1 && uint64(next) <= replicas { //nolint:gosec // positive
		why.Evidence = append(why.Evidence, fmt.Sprintf("the service is ordered: ordinal %d starts when all lower ordinals are ready", next-1))
		why.fix("shoal service update --order parallel " + s.Spec.Name + " # if the replicas need each other to become ready")
	}
	if len(kept) == 0 {
		return
	}
	text := fmt.Sprintf("partition %d keeps %d of the tasks on an earlier revision", s.Scheduling.Partition, len(kept))
	if why.fix("shoal service update --update-partition 0 " + s.Spec.Name + " # updates all ordinals"); calm {
		why.Cause += "; " + text
	} else {
		why.Evidence = append(why.Evidence, text)
	}
}

// addPolicy words a step that concerns taints or affinity.
func (w *wording) addPolicy(v *state.View, t *state.Task, s scheduler.Step, where string) {
	switch {
	case s.Kind == scheduler.Tolerate:
		w.service = append(w.service, "--tolerate-add "+quoted(s.Value))
	case s.Kind == scheduler.RemoveTaint:
		w.commands = append(w.commands, "shoal node taint "+where+" "+quoted(s.Value+"-"))
	case s.Kind == scheduler.RelaxNodeAffinity:
		w.other = append(w.other, "remove "+quoted(s.Value)+" from the node affinity, or give its term a weight")
	case s.Key != "" && v.ServiceByName(s.Key) == nil:
		w.other = append(w.other, "create service "+s.Key+", or remove the "+s.Value)
	case s.Key != "":
		w.other = append(w.other, fmt.Sprintf("run service %s where this task can run (see shoal why %[1]s), or give the %s a weight", s.Key, s.Value))
	default:
		owner := append(slices.Clone(s.Holders), t.ServiceID)[0]
		w.other = append(w.other, fmt.Sprintf("give the %s a weight in service %s, which makes it a preference", s.Value, serviceName(v, owner)))
	}
}
