package control

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"shoal/api"
	"shoal/core/enginelimit"
	"shoal/internal/text/constraint"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// limitWarnings names the limits that an engine would discard, on the nodes where the service may run.
func limitWarnings(v *state.View, spec *api.ServiceSpec) (warnings []string) {
	limits := query.Deref(query.Deref(spec.TaskTemplate.Resources).Limits)
	isSet := map[string]bool{
		enginelimit.Memory: limits.MemoryBytes > 0,
		enginelimit.CPU:    limits.NanoCPUs > 0,
		enginelimit.PIDs:   limits.Pids > 0,
		enginelimit.Swap:   spec.Run != nil && spec.Run.MemorySwap > 0,
	}
	maps.DeleteFunc(isSet, func(_ string, set bool) bool { return !set })
	if len(isSet) == 0 {
		return nil
	}
	constraints, _ := constraint.Parse(query.Deref(spec.TaskTemplate.Placement).Constraints) // the spec is valid
	nodes := map[string][]string{}
	for n := range v.Nodes() {
		for limit := range strings.SplitSeq(n.Description.Engine.Labels[enginelimit.Label], ",") {
			if isSet[limit] && constraint.MatchAll(constraints, n.Facts()) {
				nodes[limit] = append(nodes[limit], v.Hostname(n.ID))
			}
		}
	}
	for _, limit := range slices.Sorted(maps.Keys(nodes)) {
		where := slices.Min(nodes[limit])
		if others := len(nodes[limit]) - 1; others > 0 {
			where += fmt.Sprintf(" and %d more", others)
		}
		warnings = append(warnings, fmt.Sprintf("service %s: the engine cannot enforce its %s limit on node %s; %s", spec.Name, limit, where, enginelimit.Remedy(limit)))
	}
	return warnings
}
