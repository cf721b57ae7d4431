package executor

import "shoal/worker/engine"

// Sidecars returns the running sidecars of a task. It is safe for concurrent use.
func (e *Executor) Sidecars(taskID string) []engine.Container {
	list, _ := e.sidecars.Load(taskID)
	containers, _ := list.([]engine.Container)
	return containers
}

func (e *Executor) publishSidecars(t *task) {
	var list []engine.Container
	for _, m := range t.members {
		if m.role == roleSidecar && running(m.container) {
			list = append(list, *m.container)
		}
	}
	if len(list) == 0 {
		e.sidecars.Delete(t.main.task.ID)
	} else {
		e.sidecars.Store(t.main.task.ID, list)
	}
}
