package writer

import (
	"cmp"
	"path"
	"slices"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
)

// sidecars returns a service for each sidecar of the service main.
func (w *writer) sidecars(main string, s stackspec.Service, all []stackspec.Service) (services tree) {
	if s.Run == nil {
		return nil
	}
	for _, c := range s.Run.Sidecars {
		key := c.Name
		taken := slices.ContainsFunc(all, func(o stackspec.Service) bool {
			return o.Name == w.stack+"_"+key || o.Name != s.Name && o.Run != nil &&
				slices.ContainsFunc(o.Run.Sidecars, func(other runspec.Container) bool { return other.Name == key })
		})
		if taken {
			key = main + "-" + key
		}
		t := w.container(s, c)
		t.add("deploy", w.deploy(stackspec.Service{TaskTemplate: swarm.TaskSpec{Resources: &swarm.ResourceRequirements{Limits: c.Limits}}}))
		t.put("network_mode", "service:"+main)
		services.put(key, t)
	}
	return services
}

func (w *writer) initContainers(s stackspec.Service) (hooks []tree) {
	if s.Run == nil {
		return nil
	}
	for _, c := range s.Run.InitContainers {
		c.Spec.TTY, c.Spec.OpenStdin, c.Spec.Healthcheck = false, false, nil // hooks have no such keys
		t := w.container(s, c)
		t.put("per_replica", true)
		hooks = append(hooks, t)
	}
	return hooks
}

// container writes a further container of s. Mounts of volumes and binds become its own.
func (w *writer) container(s stackspec.Service, c runspec.Container) tree {
	main, run, spec := s.TaskTemplate.ContainerSpec, c.Options(), c.Spec
	features := &runspec.Spec{Features: c.Features, Volumes: s.Run.Volumes}
	run.Features, features.Mounts, spec.Mounts = runspec.Features{}, nil, slices.Clone(spec.Mounts)
	for _, m := range c.Mounts {
		own, ok := plainMount(s, m)
		if !ok {
			features.Mounts = append(features.Mounts, m)
			continue
		}
		if slices.Contains(s.Run.Binds, runspec.Bind{Target: own.Target}) {
			run.Binds = append(run.Binds, runspec.Bind{Target: m.Target})
		}
		own.Target = m.Target
		spec.Mounts = append(spec.Mounts, own)
	}
	t := w.service(stackspec.Service{TaskTemplate: swarm.TaskSpec{ContainerSpec: &spec}, Run: run})
	t = slices.DeleteFunc(t, func(e entry) bool { return e.key == "network_mode" || e.key == "networks" })
	w.features(&t, stackspec.Service{TaskTemplate: swarm.TaskSpec{ContainerSpec: main}, Run: features})
	return t
}

// taskBinds returns the bind mounts among the task volumes of the main container, which
// x-mounts cannot express.
func (w *writer) taskBinds(s stackspec.Service) (out []any) {
	for _, m := range cmp.Or(s.Run, &runspec.Spec{}).Mounts {
		own, ok := plainMount(s, runspec.VolumeMount{Volume: m.Volume, ReadOnly: m.ReadOnly})
		if !ok || own.Type != mount.TypeBind || m.ExpandSubpath {
			continue
		}
		run := &runspec.Spec{}
		if slices.Contains(s.Run.Binds, runspec.Bind{Target: own.Target}) {
			run.Binds = []runspec.Bind{{Target: m.Target}}
		}
		own.Source, own.Target = path.Join(own.Source, m.Subpath), m.Target
		out = append(out, w.mounts([]mount.Mount{own}, run)...)
	}
	return out
}

// plainMount returns the service's mount behind m, if m is all of it.
func plainMount(s stackspec.Service, m runspec.VolumeMount) (mount.Mount, bool) {
	i := slices.IndexFunc(s.Run.Volumes, func(v runspec.Volume) bool { return v.Name == m.Volume })
	for _, own := range s.TaskTemplate.ContainerSpec.Mounts {
		if i >= 0 && own.Target == s.Run.Volumes[i].Mount && m.Subpath == "" {
			if own.ReadOnly = m.ReadOnly; own.VolumeOptions != nil {
				options := *own.VolumeOptions
				options.NoCopy, own.VolumeOptions = !m.Populate, &options
			}
			return own, true
		}
	}
	return mount.Mount{}, false
}
