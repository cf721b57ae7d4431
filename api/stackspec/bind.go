package stackspec

import (
	"reflect"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
)

// BindLabel marks a secret that holds a copy of the source of a bind mount.
const BindLabel = "shoal.bind"

// ShippedSource is the source of a bind mount that always gets its copy. No node has this
// path and none can create it, so nodes of every version mount nothing of the host.
const ShippedSource = "/proc/shoal-shipped"

// WithoutBinds returns the service without the entries of Run.Binds that drop selects,
// and without the references to their archives.
func WithoutBinds(s Service, drop func(runspec.Bind) bool) Service {
	if s.Run == nil || s.TaskTemplate.ContainerSpec == nil || !slices.ContainsFunc(s.Run.Binds, drop) {
		return s
	}
	run, c := *s.Run, *s.TaskTemplate.ContainerSpec
	c.Secrets = slices.DeleteFunc(slices.Clone(c.Secrets), func(ref *swarm.SecretReference) bool {
		return ref.File != nil && slices.ContainsFunc(run.Binds, func(b runspec.Bind) bool { return b.Archive == ref.File.Name && drop(b) })
	})
	if run.Binds = slices.DeleteFunc(slices.Clone(run.Binds), drop); len(run.Binds) == 0 {
		run.Binds = nil
	}
	s.Run, s.TaskTemplate.ContainerSpec = &run, &c
	if reflect.ValueOf(run).IsZero() {
		s.Run = nil
	}
	return s
}

// AllBinds selects every entry for [WithoutBinds].
func AllBinds(runspec.Bind) bool { return true }

// PlainBinds returns the spec for a cluster that cannot provide the sources of bind
// mounts, and a warning for each service that this affects.
func (s Spec) PlainBinds() (_ Spec, warnings []string) {
	s.Services = slices.Clone(s.Services)
	for i, service := range s.Services {
		if s.Services[i] = WithoutBinds(service, AllBinds); s.Services[i].Run != service.Run {
			warnings = append(warnings, "service "+service.Name+": the sources of bind mounts must exist on the nodes until all nodes are upgraded and 'shoal cluster finalize' has run")
		}
	}
	s.Secrets = slices.DeleteFunc(slices.Clone(s.Secrets), func(secret swarm.SecretSpec) bool { return secret.Labels[BindLabel] != "" })
	return s, warnings
}
