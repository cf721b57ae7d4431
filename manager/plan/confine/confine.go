// Package confine turns the spec of a stack into that of its clone, which can affect nothing outside itself.
//
// It accepts names of the source and of the clone, and changes nothing in a spec that is confined already.
// Stack plans therefore apply it to every deploy, and admission refuses any other write that it would change.
package confine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Rules confine the specs of one clone.
type Rules struct {
	view  *state.View
	clone *state.Clone

	// secrets and configs are the names that the spec declares, and leftOut those of its services that do not run.
	secrets, configs, leftOut []string
	notes                     []string
}

// New returns the rules for a clone.
func New(v *state.View, c *state.Clone) *Rules { return &Rules{view: v, clone: c} }

// Notes say what has been left out so far, sorted.
func (r *Rules) Notes() []string { return slices.Compact(slices.Sorted(slices.Values(r.notes))) }

func (r *Rules) note(service, format string, args ...any) {
	r.notes = append(r.notes, "service "+service+": "+fmt.Sprintf(format, args...))
}

// Name returns the name that an object has in a clone.
func Name(c *state.Clone, name string) string {
	if strings.HasPrefix(name, c.Stack+"_") {
		return name
	}
	return c.Stack + "_" + strings.TrimPrefix(name, c.Source+"_")
}

func (r *Rules) name(name string) string { return Name(r.clone, name) }

// SourceName reverses Name for a service.
func SourceName(c *state.Clone, service string) string {
	return c.Source + "_" + strings.TrimPrefix(Name(c, service), c.Stack+"_")
}

// HasValueOfSource reports whether a secret of a clone has a value that the source has stored for it.
func HasValueOfSource(v *state.View, c *state.Clone, own *state.Secret) bool {
	originals := slices.AppendSeq(slices.Collect(v.SecretsOfStack(c.Source)), v.GeneratedSecrets(c.Source))
	return slices.ContainsFunc(originals, func(original *state.Secret) bool {
		return Name(c, original.Spec.Name) == own.Spec.Name && query.SecretValue.Same(original.Spec.Data, own.Spec.Data)
	})
}

// isMember reports whether a service is one of the source or of the clone.
func (r *Rules) isMember(service string) bool {
	if s := r.view.ServiceByName(service); s != nil {
		stack := s.Spec.Labels[stackspec.Label]
		return stack == r.clone.Source || stack == r.clone.Stack
	}
	return strings.HasPrefix(service, r.clone.Source+"_") || strings.HasPrefix(service, r.clone.Stack+"_")
}

// labels returns a copy that belongs to the clone.
func (r *Rules) labels(labels map[string]string) map[string]string {
	own := map[string]string{}
	maps.Copy(own, labels)
	own[stackspec.Label] = r.clone.Stack
	return own
}

// Spec returns the confined copy of a spec.
func (r *Rules) Spec(spec stackspec.Spec) stackspec.Spec {
	out := stackspec.Spec{Quota: spec.Quota}
	if c := r.clone; c.Phase.IsFinal() && !c.IsPrepared {
		r.notes = append(r.notes, fmt.Sprintf(`all routes, because no job has prepared the data: for that, run "shoal clone %s %s"`, c.Source, c.Stack))
	}
	for _, secret := range spec.Secrets {
		r.secrets = append(r.secrets, secret.Name)
		secret.Annotations = r.annotations(secret.Annotations)
		out.Secrets = append(out.Secrets, secret)
	}
	for _, config := range spec.Configs {
		r.configs = append(r.configs, config.Name)
		config.Annotations = r.annotations(config.Annotations)
		out.Configs = append(out.Configs, config)
	}
	for _, name := range spec.GeneratedSecrets {
		out.GeneratedSecrets = append(out.GeneratedSecrets, r.name(name))
	}
	for _, claim := range spec.Claims {
		out.Claims = append(out.Claims, r.Claim(claim))
	}
	for _, s := range slices.Concat(spec.Services, spec.CloneJobs) {
		if reason := Obstacle(s); reason != "" {
			r.leftOut = append(r.leftOut, r.name(s.Name))
			r.note(r.name(s.Name), "not started, because it %s", reason)
		}
	}
	out.Services = r.services(spec.Services)
	out.CloneJobs = r.services(spec.CloneJobs)
	out.Networks = r.networks(spec.Networks, slices.Concat(out.Services, out.CloneJobs))
	return out
}

func (r *Rules) annotations(a swarm.Annotations) swarm.Annotations {
	return swarm.Annotations{Name: r.name(a.Name), Labels: r.labels(a.Labels)}
}

func (r *Rules) services(list []stackspec.Service) (confined []stackspec.Service) {
	for _, s := range list {
		if Obstacle(s) != "" {
			continue
		}
		s = r.service(s)
		r.reduce(&s)
		confined = append(confined, s)
	}
	return confined
}

// Inputs returns a copy of a stack's inputs, which may be nil, with the names of the clone.
func Inputs(c *state.Clone, in *stackspec.Inputs) *stackspec.Inputs {
	if in == nil {
		return nil
	}
	out := *in
	if in.Rights != nil && !in.Rights.CanDeploy(c.Stack) { // the limits on the files stay
		out.Rights = new(in.Rights.For(c.Source))
		out.Rights.Stacks = append(slices.Clone(out.Rights.Stacks), c.Stack)
	}
	out.Services = nil
	for _, name := range in.Services {
		out.Services = append(out.Services, Name(c, name))
	}
	// A name that the files choose themselves does not depend on the stack.
	rename := func(name string) string {
		if strings.HasPrefix(name, c.Source+"_") {
			return Name(c, name)
		}
		return name
	}
	out.Values = slices.Clone(in.Values)
	for i, value := range out.Values {
		out.Values[i].Name = rename(value.Name)
	}
	out.Mounts = slices.Clone(in.Mounts)
	for i, m := range out.Mounts {
		out.Mounts[i].Archive = rename(m.Archive)
	}
	return &out
}
