package problem

import (
	"time"

	"shoal/internal/taskstate"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// firstWriteTime is how long a new task gets to write to the wrong place again before the problem ends.
const firstWriteTime = 30 * time.Second

// bypassedVolumes finds the services that have data in the anonymous volume of an image's VOLUME.
func bypassedVolumes(f facts) (found []condition) {
	for s := range activeServices(f.view) {
		key := "bypassed/" + s.ID
		data, isKnown := anonymousData(f, s)
		switch {
		case data != nil:
			c := condition{key: key, stack: stackOf(s), object: serviceObject(s)}
			c.summary = "service " + s.Spec.Name + " has data outside volume " + data.Volume
			c.cause, c.fix = query.AnonymousDataAdvice(s.Spec.Name, data)
			found = append(found, c)
		case !isKnown:
			found = append(found, unknown(key))
		}
	}
	return found
}

func anonymousData(f facts, s *state.Service) (_ *taskstate.AnonymousData, isKnown bool) {
	isKnown = len(query.Deref(s.Spec.TaskTemplate.ContainerSpec).Mounts) == 0
	for t := range f.view.TasksOfService(s.ID) {
		if t.Status.Anonymous != nil && !t.Status.State.Terminal() {
			return t.Status.Anonymous, true
		}
		hasRun := t.Status.State == taskstate.Running && f.now.Sub(t.Status.At) >= firstWriteTime
		isKnown = isKnown || hasRun
	}
	return nil, isKnown
}
