package worker

import (
	"slices"

	"shoal/core/assignment"
	"shoal/core/taskstate"
)

// maxWriters bounds the record of a node on which services come and go.
const maxWriters = 1000

// writers has the version of each service that the node has last started on a volume, oldest first.
// An entry outlives the tasks, as the data does.
type writers []assignment.Writer

// hasStarted reports whether the containers of a task may be running.
func hasStarted(s taskstate.State) bool { return s == taskstate.Starting || s == taskstate.Running }

func (w writers) has(serviceName string) bool {
	return slices.ContainsFunc(w, func(o assignment.Writer) bool { return o.ServiceName == serviceName })
}

// with returns the record after the start of a task. It does not change w.
func (w writers) with(t assignment.Task) writers {
	isWritable := func(v assignment.Volume) bool { return !v.ReadOnly }
	if t.Spec == nil || !slices.ContainsFunc(t.Volumes, isWritable) {
		return w
	}
	next := slices.DeleteFunc(slices.Clone(w), func(o assignment.Writer) bool { return o.ServiceName == t.ServiceName })
	next = append(next, assignment.Writer{
		ServiceName: t.ServiceName, Revision: t.Spec.Revision, StartedAt: t.Status.At, Images: t.Spec.Images(),
	})
	return next[max(len(next)-maxWriters, 0):]
}
