package query

import (
	"fmt"

	"shoal/internal/taskstate"
	"shoal/raftstore/state"
)

// AnonymousDataAdvice explains why a service has data outside its volume, and what to do.
func AnonymousDataAdvice(service string, d *taskstate.AnonymousData) (cause, fix string) {
	cause = fmt.Sprintf("the image's VOLUME %s puts it in an anonymous volume, which no snapshot, backup or move includes", d.Path)
	const afterwards = `; a new task starts without it, and the old data goes to "shoal volume ls --trash"`
	staysEmpty := fmt.Sprintf("%s, while the mount at %s stays empty%s", cause, d.Mount, afterwards)
	remount := fmt.Sprintf("mount volume %s at %s instead of %s", d.Volume, d.Path, d.Mount)
	switch d.Cause {
	case taskstate.VolumeAbove:
		return staysEmpty, remount
	case taskstate.VolumeBeside:
		return staysEmpty, remount + "; or mount another volume there, or a tmpfs if the data is temporary"
	case taskstate.VolumeOfOldContainer:
		return cause + "; its next task moves the data into the volume", "shoal service update --force " + service
	case taskstate.VolumeNotKept:
	}
	cause += fmt.Sprintf("; the mount at %s cannot hold it, because it is read-only, shared between tasks, or not a directory of the node", d.Mount)
	return cause + afterwards, fmt.Sprintf("mount a volume at %s, or a tmpfs if the data is temporary", d.Path)
}

// taskWarning returns api.Task.Warning.
func taskWarning(v *state.View, t *state.Task) string {
	d := t.Status.Anonymous
	switch {
	case t.Status.State.Terminal():
		return ""
	case d == nil:
		return isolationWarning(v, t)
	}
	service := Deref(v.Service(t.ServiceID)).Spec.Name
	cause, fix := AnonymousDataAdvice(service, d)
	return fmt.Sprintf("service %s has data outside volume %s: %s. Fix: %s", service, d.Volume, cause, fix)
}
