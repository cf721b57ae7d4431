package problem

import (
	"slices"

	"shoal/api/stackspec"
	"shoal/internal/pin"
	"shoal/internal/taskstate"
	"shoal/manager/binding"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// secondWriters finds a renamed service that runs beside itself under its old name.
func secondWriters(f facts) (found []condition) {
	for s := range activeServices(f.view) {
		for _, old := range formerSelves(f.view, s) {
			key := "writers/" + old.ID + "/" + s.ID
			switch volume := binding.CommonWritable(f.view, &old.Spec, &s.Spec); {
			case volume == "", isStopped(old):
			case !runOnOneVolume(f.view, old, s):
				found = append(found, unknown(key))
			default:
				found = append(found, condition{
					key: key, object: serviceObject(s), stack: stackOf(s), grace: 3 * checkEvery,
					summary: "services " + old.Spec.Name + " and " + s.Spec.Name + " both write to volume " + volume,
					cause:   "the deploy that created " + s.Spec.Name + " no longer defined " + old.Spec.Name + ", but did not remove it",
					fix:     "shoal service rm " + old.Spec.Name + " # if both are meant to run, deploy them together",
				})
			}
		}
	}
	return found
}

// formerSelves returns the services that s has probably been renamed from.
func formerSelves(v *state.View, s *state.Service) []*state.Service {
	if old := v.Service(s.Supersedes); old != nil {
		return []*state.Service{old}
	}
	if stackOf(s) == "" || len(query.Deref(s.Spec.TaskTemplate.ContainerSpec).Mounts) == 0 || wasChecked(v, s) {
		return nil
	}
	return slices.DeleteFunc(slices.Collect(v.ServicesOfStack(stackOf(s))), func(old *state.Service) bool { return !renamedByDocker(old, s) })
}

// renamedByDocker recognizes a rename by "docker stack deploy", which does not say what its file has. But it writes
// every service of the file, so one that it has left out was last written before the new one was created.
func renamedByDocker(old, s *state.Service) bool {
	if s.CreatedAt.Sub(old.UpdatedAt) < 2*checkEvery {
		return false
	}
	was := query.Deref(old.Spec.TaskTemplate.ContainerSpec)
	is := s.Spec.TaskTemplate.ContainerSpec
	return slices.Equal(was.Command, is.Command) && slices.Equal(was.Args, is.Args) && pin.SameRepository(was.Image, is.Image)
}

// wasChecked reports whether a deploy of shoal has included s. That refuses a rename, or marks it.
func wasChecked(v *state.View, s *state.Service) bool {
	deployed := query.Deref(v.StackRevision(stackOf(s), query.Deref(v.Stack(stackOf(s))).Revision))
	return slices.ContainsFunc(deployed.Spec.Services, func(d stackspec.Service) bool { return d.Name == s.Spec.Name })
}

func runOnOneVolume(v *state.View, a, b *state.Service) bool {
	theirs := volumesInUse(v, b)
	return slices.ContainsFunc(volumesInUse(v, a), func(id string) bool { return slices.Contains(theirs, id) })
}

func volumesInUse(v *state.View, s *state.Service) (ids []string) {
	for t := range v.TasksOfService(s.ID) {
		hasStarted := t.Status.State == taskstate.Starting || t.Status.State == taskstate.Running
		if !hasStarted {
			continue
		}
		for _, bound := range t.Volumes {
			ids = append(ids, bound.VolumeID)
		}
	}
	return ids
}
