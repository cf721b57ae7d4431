package control

import (
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// CheckScheduling checks the identity and scheduling policy of s against each
// other and against the cluster.
func CheckScheduling(v *state.View, s *state.Service, run *runspec.Spec) error {
	policy, identity := query.Deref(s.Scheduling), query.Deref(run).Identity != ""
	invalid := func(field, text string) error { return apierr.At(field, apierr.Invalid("invalid %s: %s", field, text)) }
	switch {
	case policy.Ordered && !identity:
		return invalid("Scheduling.Ordered", "it requires stable identities; set --identity or deploy.x-identity, or remove the order")
	case policy.Partition > 0 && !identity:
		return invalid("Scheduling.Partition", "it requires stable identities; set --identity or deploy.x-identity, or remove the partition")
	case policy.Disruption != nil && query.IsJob(s.Spec.Mode):
		return invalid("Scheduling.Disruption", "jobs have no disruption budget; remove it")
	case policy.Recreate && (policy.Partition > 0 || s.Spec.Mode.Replicated == nil):
		return invalid("Scheduling.Recreate", "it requires a replicated service without a partition; remove it")
	case identity:
		return apierr.At("Run.Identity", checkNoGaps(v, s))
	}
	return nil
}

// checkNoGaps refuses to give identities to a service with volumes whose slots are not 1 to N.
// A replica would be removed, and another one would start on an empty volume.
func checkNoGaps(v *state.View, s *state.Service) error {
	old := v.Service(s.ID)
	if old == nil || v.HasIdentity(old.ID, old.Revision) || len(binding.DataMounts(v, &old.Spec)) == 0 {
		return nil
	}
	var slots []int
	for t := range v.TasksOfService(s.ID) {
		if t.Desired <= taskstate.Complete {
			slots = append(slots, t.Slot)
		}
	}
	slots = slices.Compact(slots)
	replicas := query.Deref(query.Deref(s.Spec.Mode.Replicated).Replicas)
	if n := len(slots); n > 0 && slots[n-1] > n && uint64(slots[n-1]) > replicas { //nolint:gosec // positive
		return apierr.Conflict("service %s cannot have stable identities: it has volumes, and its slots %v have gaps, so the data of slot %d would be left behind; "+
			"scale it to %[3]d replicas first", s.Spec.Name, slots, slots[n-1])
	}
	return nil
}

// schedulingWarnings returns what a user may not expect of identities and budgets.
func schedulingWarnings(spec *api.ServiceSpec) (warnings []string) {
	warn := func(format string, args ...any) {
		warnings = append(warnings, "service "+spec.Name+": "+fmt.Sprintf(format, args...))
	}
	if query.Deref(spec.Run).Identity != "" && query.Deref(spec.UpdateConfig).Order == swarm.UpdateOrderStartFirst {
		warn("uses stop-first instead of start-first, because an ordinal never has two tasks at once")
	}
	replicas := int(query.Deref(query.Deref(spec.Mode.Replicated).Replicas)) //nolint:gosec // the API bounds it
	if b := query.Deref(spec.Scheduling).Disruption; b != nil && replicas > 0 && b.Required(replicas) >= replicas {
		warn("the disruption budget %v allows none of its %d tasks to stop, so drains wait unless they start a replacement first; "+
			"updates still replace one task at a time", b, replicas)
	}
	return warnings
}

// PlanNodeTaints replaces the taints of a node.
func PlanNodeTaints(v *state.View, ref string, version uint64, taints []schedspec.Taint) ([]state.Change, error) {
	old, err := query.FindNode(v, ref)
	if err != nil {
		return nil, err
	}
	if version != old.Version.Index {
		return nil, apierr.OutOfSequence()
	}
	n := *old
	n.Taints = append([]schedspec.Taint(nil), taints...) // empty becomes nil
	return []state.Change{state.Put(&n)}, nil
}
