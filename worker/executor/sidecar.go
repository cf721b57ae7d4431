package executor

import "shoal/worker/engine"

// Sidecars returns the running sidecars of a task. It is safe for concurrent use.
func (e *Executor) Sidecars(taskID string) []engine.Container {
	list, _ := e.sidecars.Load(taskID)
	containers, _ := list.([]engine.Container)
	return containers
}

func (e *Executor) publishSidecars(p *pod) {
	var list []engine.Container
	for _, t := range p.members {
		if t.role == roleSidecar && running(t.container) {
			list = append(list, *t.container)
		}
	}
	if len(list) == 0 {
		e.sidecars.Delete(p.main.task.ID)
	} else {
		e.sidecars.Store(p.main.task.ID, list)
	}
}
