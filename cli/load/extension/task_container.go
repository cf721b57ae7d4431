package extension

import (
	"cmp"
	"path"
	"slices"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
)

// Container turns a service into a further container of the task. The task takes over its
// volumes, secrets and configs. features must have been built for this task.
func (t TaskBuilder) Container(name string, s stackspec.Service, features runspec.Features) runspec.Container {
	own, run := *s.TaskTemplate.ContainerSpec, cmp.Or(s.Run, &runspec.Spec{})
	c := runspec.NewContainer(name, own, s.TaskTemplate.Resources.Limits, run)
	c.Features = features
	c.Mounts = slices.Clone(c.Mounts)
	c.Spec.Mounts, c.Spec.Secrets, c.Spec.Configs = nil, nil, nil
	c.Spec.Hostname, c.Spec.Hosts, c.Spec.DNSConfig, c.Spec.Isolation = "", nil, nil, ""
	for _, m := range own.Mounts {
		t.mountInto(&c, m, run.Binds, own.Secrets)
	}
	for _, ref := range own.Secrets {
		if !slices.ContainsFunc(run.Binds, func(b runspec.Bind) bool { return b.Archive == ref.File.Name }) {
			t.mountFile(&c, "/run/secrets", *ref.File, runspec.File{Secret: t.addSecret(ref.SecretName, *ref.File)})
		}
	}
	for _, ref := range own.Configs {
		file := swarm.SecretReferenceFileTarget(*ref.File)
		t.mountFile(&c, "/", file, runspec.File{Config: t.addConfig(ref.ConfigName, file)})
	}
	c.Mounts = byTarget(c.Mounts)
	return c
}

// byTarget sorts mounts, and keeps the first of those with the same target.
func byTarget(mounts []runspec.VolumeMount) []runspec.VolumeMount {
	slices.SortStableFunc(mounts, func(a, b runspec.VolumeMount) int { return cmp.Compare(a.Target, b.Target) })
	return slices.CompactFunc(mounts, func(a, b runspec.VolumeMount) bool { return a.Target == b.Target })
}

// mountInto gives a container one of its own mounts.
func (t TaskBuilder) mountInto(c *runspec.Container, m mount.Mount, binds []runspec.Bind, secrets []*swarm.SecretReference) {
	if m.Type == mount.TypeTmpfs {
		c.Spec.Mounts = append(c.Spec.Mounts, m)
		return
	}
	out := runspec.VolumeMount{Target: m.Target, Subpath: subpath(m), ReadOnly: m.ReadOnly}
	if m.Source == "" { // an anonymous volume
		out.Volume = t.add(runspec.Volume{Name: "anonymous-" + digest(c.Name+m.Target), Scratch: &runspec.Scratch{}}).Name
	} else {
		out.Volume, out.Populate = t.UseMount(m), m.VolumeOptions != nil && !m.VolumeOptions.NoCopy
	}
	c.Mounts = append(c.Mounts, out)
	i := slices.IndexFunc(binds, func(b runspec.Bind) bool { return b.Target == path.Clean(m.Target) })
	b := runspec.Bind{Target: path.Clean(t.add(runspec.Volume{Name: out.Volume}).Mount)}
	if i < 0 || slices.ContainsFunc(t.Run.Binds, func(o runspec.Bind) bool { return o.Target == b.Target }) {
		return
	}
	if j := slices.IndexFunc(secrets, func(r *swarm.SecretReference) bool { return r.File.Name == binds[i].Archive }); j >= 0 {
		file := *secrets[j].File
		file.Name = "shoal-bind-" + digest(b.Target)
		b.Archive = file.Name
		t.main().Secrets = append(t.main().Secrets, &swarm.SecretReference{SecretName: secrets[j].SecretName, File: &file})
	}
	t.Run.Binds = append(t.Run.Binds, b)
}

// mountFile mounts one secret or config. A relative target is below dir.
func (t TaskBuilder) mountFile(c *runspec.Container, dir string, target swarm.SecretReferenceFileTarget, file runspec.File) {
	if path.IsAbs(target.Name) {
		dir = "/"
	}
	file.Path, file.Mode = "file", target.Mode.Perm()
	c.Mounts = append(c.Mounts, runspec.VolumeMount{Volume: t.UseFiles([]runspec.File{file}), Subpath: file.Path, Target: path.Join(dir, target.Name), ReadOnly: true})
}

// AddSidecar adds a container that runs beside the main one, with the resources and the
// constraints of the service that it was.
func (t TaskBuilder) AddSidecar(c runspec.Container, s stackspec.Service) {
	t.Run.Sidecars = append(t.Run.Sidecars, c)
	t.reserve(s.TaskTemplate.Resources.Reservations)
	placement := t.TaskTemplate.Placement
	for _, constraint := range s.TaskTemplate.Placement.Constraints {
		if !slices.Contains(placement.Constraints, constraint) {
			placement.Constraints = append(slices.Clip(placement.Constraints), constraint)
		}
	}
}

// AddInit adds an init container, which inherits the variables and mounts that it does not define.
func (t TaskBuilder) AddInit(c runspec.Container, parent runspec.Features) {
	inherited := slices.DeleteFunc(slices.Clone(parent.Env), func(v runspec.EnvVar) bool {
		return slices.ContainsFunc(c.Env, func(own runspec.EnvVar) bool { return own.Name == v.Name })
	})
	c.Env, c.Mounts = slices.Concat(inherited, c.Env), byTarget(slices.Concat(c.Mounts, parent.Mounts))
	t.Run.InitContainers = append(t.Run.InitContainers, c)
}
