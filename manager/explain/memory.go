package explain

import (
	"fmt"
	"slices"

	"shoal/api/runspec"
	"shoal/manager/query"
)

// containerMemoryRemedy is memoryRemedy for an init container or a sidecar, which has its own limit.
func containerMemoryRemedy(run *runspec.Spec, name string) string {
	named := func(c runspec.Container) bool { return c.Name == name }
	role, containers := "sidecar", run.Sidecars
	if slices.ContainsFunc(run.InitContainers, named) {
		role, containers = "init container", run.InitContainers
	}
	var limit int64
	if i := slices.IndexFunc(containers, named); i >= 0 {
		limit = query.Deref(containers[i].Limits).MemoryBytes
	}
	if limit == 0 {
		return fmt.Sprintf("the node ran out of memory and %s %s has no limit; add what it needs to the service's memory reservation", role, name)
	}
	return fmt.Sprintf("%s %s exceeded its memory limit of %s: raise that container's limit, for example to %s, and deploy again",
		role, name, memoryText(limit), exactMemory(2*limit))
}
