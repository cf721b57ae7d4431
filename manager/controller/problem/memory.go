package problem

import (
	"fmt"
	"time"

	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// killMemory is how long a kill stays listed, so that one at night is still there in the morning.
const killMemory = 24 * time.Hour

// killedProcesses ends a problem early when its service is updated. A service that keeps crashing has a problem already.
func killedProcesses(f facts) (found []condition) {
	for counts := range f.view.FailureCounts() {
		kill := counts.LastOOM
		s := f.view.Service(counts.Subject)
		if s == nil || isStopped(s) || f.now.Sub(kill.At) > killMemory || f.view.DifferenceOf(s, kill.Revision) == state.Differs {
			continue
		}
		key := "memory/" + s.ID
		if query.FailureSummary(f.view, s, f.now).Crashing {
			found = append(found, unknown(key))
			continue
		}
		found = append(found, condition{
			key: key, object: serviceObject(s), stack: stackOf(s), since: kill.At, variant: variantOf(s, ""),
			summary: "a process of service " + s.Spec.Name + " was killed for lack of memory",
			cause:   fmt.Sprintf("task %s on node %s, at %s: %s", kill.Task, kill.Node, kill.At.UTC().Format(time.RFC3339), kill.Message),
			fix:     memoryFix(f.view, s),
		})
	}
	return found
}

func memoryFix(v *state.View, s *state.Service) string {
	const mebibyte = 1 << 20
	resources := s.Spec.TaskTemplate.Resources
	if r := v.Revision(s.ID, s.Revision); r != nil {
		resources = r.Effective().Spec.TaskTemplate.Resources // a quota may set the limit
	}
	limit := query.Deref(query.Deref(resources).Limits).MemoryBytes
	if limit == 0 {
		return "shoal node top # the service has no limit, so its node has run out of memory"
	}
	fix := fmt.Sprintf("shoal service update --limit-memory %dM %s", 2*limit/mebibyte, s.Spec.Name)
	if stackOf(s) != "" {
		fix += " # raise the limit in its file too"
	}
	return fix
}
