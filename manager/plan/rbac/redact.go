package rbac

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/raftstore/state"
)

// Hidden replaces a value that viewers may not see.
const Hidden = "(hidden)"

// hiddenChanged replaces a value of an earlier revision that differs from the current
// one. It keeps those revisions different, which rollout progress depends on.
const hiddenChanged = "(hidden, since changed)"

// redactor returns copies of objects without the values that a caller may not see.
type redactor struct {
	v            *state.View
	isOnlyViewed func(state.Object) bool
	// copies maps each object to its copy, because queries compare objects by address.
	copies sync.Map
}

func (r *redactor) show(object state.Object) state.Object {
	switch object.(type) {
	case *state.VolumeClass, *state.PersistentVolume: // their options may hold an admin's passwords
	case *state.Service, *state.Revision, *state.StackRevision, *state.Config, *state.ReleaseContent:
		if !r.isOnlyViewed(object) {
			return object
		}
	default:
		return object
	}
	known, ok := r.copies.Load(object)
	if !ok {
		known, _ = r.copies.LoadOrStore(object, r.redact(object))
	}
	return known.(state.Object) //nolint:forcetypeassert // nothing else is stored
}

func (r *redactor) redact(object state.Object) state.Object {
	switch o := object.(type) {
	case *state.Service:
		c := *o
		c.Spec = mask(hideAll).service(o.Spec)
		if o.PreviousSpec != nil {
			c.PreviousSpec = new(r.comparedWith(o).service(*o.PreviousSpec))
		}
		return &c
	case *state.Revision:
		return r.revision(o)
	case *state.StackRevision:
		c := *o
		c.Spec.Services = slices.Clone(o.Spec.Services)
		for i := range c.Spec.Services {
			s := &c.Spec.Services[i]
			m := r.comparedWith(r.v.ServiceByName(s.Name))
			s.ServiceSpec, s.Run = m.service(s.ServiceSpec), m.run(s.Run)
		}
		return &c
	case *state.Config:
		c := *o
		c.Spec.Data = []byte(Hidden)
		return &c
	case *state.ReleaseContent: // viewers can read no other part of it
		return editedOne(o, func(c *state.ReleaseContent) { c.Content.Notes = "" })
	case *state.VolumeClass:
		return editedOne(o, func(c *state.VolumeClass) {
			c.Spec.Options = mask(hideAll).options(c.Spec.Options)
			c.Spec.MountOptions = slices.Repeat([]string{Hidden}, len(c.Spec.MountOptions))
		})
	case *state.PersistentVolume:
		return editedOne(o, func(p *state.PersistentVolume) { p.Location.Options = mask(hideAll).options(p.Location.Options) })
	}
	return object
}

func (r *redactor) revision(o *state.Revision) *state.Revision {
	c, m := *o, mask(hideAll)
	if s := r.v.Service(o.ServiceID); s != nil && s.Revision != o.Number {
		m = r.comparedWith(s)
	}
	c.Spec, c.Run = m.service(o.Spec), m.run(o.Run)
	return &c
}

// comparedWith returns a mask that marks the values that s, which may be nil, no longer has.
func (r *redactor) comparedWith(s *state.Service) mask {
	if s == nil {
		return hideAll
	}
	current := map[[2]string]bool{}
	collect := mask(func(name, value string) string { current[[2]string{name, value}] = true; return value })
	collect.service(s.Spec)
	collect.run(r.v.RunOf(s))
	return func(name, value string) string {
		if current[[2]string{name, value}] {
			return Hidden
		}
		return hiddenChanged
	}
}

// mask returns what replaces a named value. Its methods return copies.
type mask func(name, value string) string

func hideAll(string, string) string { return Hidden }

// HideEnv returns NAME=VALUE pairs without their values.
func HideEnv(env []string) []string { return mask(hideAll).env(env) }

func (m mask) env(env []string) []string {
	return edited(env, func(pair *string) {
		if name, value, ok := strings.Cut(*pair, "="); ok {
			*pair = name + "=" + m(name, value)
		}
	})
}

func (m mask) options(options map[string]string) map[string]string {
	options = maps.Clone(options)
	for name, value := range options {
		options[name] = m(name, value)
	}
	return options
}

func (m mask) service(s swarm.ServiceSpec) swarm.ServiceSpec {
	t := &s.TaskTemplate
	t.ContainerSpec = editedOne(t.ContainerSpec, m.container)
	t.LogDriver = editedOne(t.LogDriver, func(d *swarm.Driver) { d.Options = m.options(d.Options) })
	return s
}

func (m mask) container(c *swarm.ContainerSpec) {
	c.Env = m.env(c.Env)
	c.Mounts = edited(c.Mounts, func(mnt *mount.Mount) {
		mnt.VolumeOptions = editedOne(mnt.VolumeOptions, func(o *mount.VolumeOptions) {
			o.DriverConfig = editedOne(o.DriverConfig, func(d *mount.Driver) { d.Options = m.options(d.Options) })
		})
	})
}

func (m mask) run(run *runspec.Spec) *runspec.Spec {
	further := func(c *runspec.Container) {
		m.container(&c.Spec)
		m.features(&c.Features)
		c.PostStart, c.PreStop = m.hooks(c.PostStart), m.hooks(c.PreStop)
	}
	return editedOne(run, func(r *runspec.Spec) {
		m.features(&r.Features)
		r.PostStart, r.PreStop = m.hooks(r.PostStart), m.hooks(r.PreStop)
		r.InitContainers, r.Sidecars = edited(r.InitContainers, further), edited(r.Sidecars, further)
	})
}

func (m mask) features(f *runspec.Features) {
	f.Env = edited(f.Env, func(e *runspec.EnvVar) {
		if e.Value != "" {
			e.Value = m(e.Name, e.Value)
		}
	})
	headers := func(p *runspec.Probe) {
		p.HTTP = editedOne(p.HTTP, func(probe *runspec.HTTPProbe) {
			probe.Headers = edited(probe.Headers, func(h *runspec.Header) { h.Value = m(h.Name, h.Value) })
		})
	}
	f.Probes = editedOne(f.Probes, func(p *runspec.Probes) {
		p.Startup, p.Readiness, p.Liveness = editedOne(p.Startup, headers), editedOne(p.Readiness, headers), editedOne(p.Liveness, headers)
	})
}

func (m mask) hooks(hooks []runspec.Hook) []runspec.Hook {
	return edited(hooks, func(h *runspec.Hook) { h.Env = m.env(h.Env) })
}

// edited returns a copy of list in which edit has changed each element.
func edited[T any](list []T, edit func(*T)) []T {
	list = slices.Clone(list)
	for i := range list {
		edit(&list[i])
	}
	return list
}

// editedOne is edited for a pointer that may be nil.
func editedOne[T any](p *T, edit func(*T)) *T {
	if p == nil {
		return nil
	}
	c := *p
	edit(&c)
	return &c
}
