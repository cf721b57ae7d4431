package explain

import (
	"fmt"

	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// memoryRemedy is about the limit that the kernel has enforced. Each container of a task has its own.
func memoryRemedy(v *state.View, t *state.Task, service string) string {
	c, role := statusContainer(v, t)
	switch limit := query.Deref(c.Limits).MemoryBytes; {
	case role == "" && limit == 0:
		return "the node ran out of memory and the task has no limit; reserve what it needs, for example: " +
			"shoal service update --reserve-memory 512MiB " + service
	case role == "":
		return fmt.Sprintf("the task exceeded its memory limit of %s: shoal service update --limit-memory %s %s",
			memoryText(limit), exactMemory(2*limit), service)
	case limit == 0:
		return fmt.Sprintf("the node ran out of memory and %s %s has no limit; add what it needs to the service's memory reservation",
			role, c.Name)
	default:
		return fmt.Sprintf("%s %s exceeded its memory limit of %s: raise that container's limit, for example to %s, and deploy again",
			role, c.Name, memoryText(limit), exactMemory(2*limit))
	}
}
