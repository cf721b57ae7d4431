package release

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// checkRenamedVolumes refuses an upgrade that renames a service together with its volume, as a changed
// alias of a subchart does. It would come up healthy without its data.
func (p *Planner) checkRenamedVolumes(spec *stackspec.Spec) error {
	if p.release.Applied == 0 {
		return nil
	}
	for old := range p.v.ServicesOfStack(p.Name) {
		isKept := slices.ContainsFunc(spec.Services, func(s stackspec.Service) bool { return strings.EqualFold(s.Name, old.Spec.Name) })
		if isKept || old.OneOff != nil || query.IsJob(old.Spec.Mode) {
			continue
		}
		for i := range spec.Services {
			next := &spec.Services[i]
			if from, to := renamedVolume(p.v, spec, old, next); from != "" {
				return apierr.Conflict(`service %s would replace %s, but start on the empty volume %s instead of %s: if the alias of a subchart `+
					`has changed, change it back; to start without the data, run "shoal service rm %[2]s" first`, next.Name, old.Spec.Name, to, from)
			}
		}
	}
	return nil
}

// renamedVolume returns a volume of old that spec no longer mounts, and the empty one that next, a new
// service with the same image, has in its place. Both are "" if there is none.
func renamedVolume(v *state.View, spec *stackspec.Spec, old *state.Service, next *stackspec.Service) (from, to string) {
	was, is := query.Deref(old.Spec.TaskTemplate.ContainerSpec), query.Deref(next.TaskTemplate.ContainerSpec)
	if v.ServiceByName(next.Name) != nil || !pin.SameRepository(was.Image, is.Image) {
		return "", ""
	}
	empty := binding.WithoutData(v, &next.ServiceSpec)
	for _, before := range was.Mounts {
		isAbandoned := !before.ReadOnly && binding.HasVolume(v, before.Source) && !mountsVolume(spec, before.Source)
		i := slices.IndexFunc(is.Mounts, func(m mount.Mount) bool { return m.Target == before.Target })
		if isAbandoned && i >= 0 && slices.ContainsFunc(empty, func(m binding.Mount) bool { return m.Source == is.Mounts[i].Source }) {
			return before.Source, is.Mounts[i].Source
		}
	}
	return "", ""
}

func mountsVolume(spec *stackspec.Spec, name string) bool {
	return slices.ContainsFunc(spec.Services, func(s stackspec.Service) bool {
		return slices.ContainsFunc(binding.Mounts(&s.TaskTemplate), func(m binding.Mount) bool { return m.Source == name })
	})
}
