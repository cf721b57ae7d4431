package deploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// checkNotAnOverride refuses to guess what a rollback should undo after "shoal env set", whose values it keeps.
func checkNotAnOverride(v *state.View, s *state.Stack) error {
	current := query.Deref(v.StackRevision(s.Name, s.Revision))
	hasWorked := current.Outcome == stackspec.Deployed && len(query.Drifted(v, s.Name)) == 0
	if !current.FromStoredFiles || !hasWorked {
		return nil
	}
	deployed := s.Revision
	for query.Deref(v.StackRevision(s.Name, deployed)).FromStoredFiles {
		deployed = query.RollbackTarget(v, s.Name, deployed)
	}
	remedy := ""
	if earlier := query.RollbackTarget(v, s.Name, deployed); earlier != 0 {
		remedy = fmt.Sprintf(`, or undo the deploy before it with "shoal rollback --to %d %s"`, earlier, s.Name)
	}
	return apierr.Precondition(`revision %d has only changed variables, which a rollback keeps: change them with "shoal env set %s NAME"%s`, s.Revision, s.Name, remedy)
}

// changesNoOverride reports whether all variables that the plan changes are as from the shell, which a rollback undoes.
func (p *StackPlan) changesNoOverride() bool {
	next := query.Deref(p.inputs).Variables
	isOverridden := func(name string) bool {
		return !slices.ContainsFunc(next, func(v stackspec.Variable) bool { return v.Name == name && v.Origin == stackspec.FromShell })
	}
	return !slices.ContainsFunc(changedVariables(query.Deref(Inputs(p.base, p.stack)).Variables, next), isOverridden)
}

// withLaterOverrides returns a revision with what "shoal env set" and "shoal env unset" have changed in the containers,
// secrets and configs of the stack since. A rollback must not bring back a password that was replaced.
func withLaterOverrides(v *state.View, r *state.StackRevision) *state.StackRevision {
	restored := *r
	variables := slices.Clone(query.Deref(r.Inputs).Variables)
	before := r
	for later := range v.StackRevisions(r.Stack) {
		if later.Number <= r.Number || later.Outcome != stackspec.Deployed {
			continue
		}
		if later.FromStoredFiles {
			newOverrideStep(before, later, variables).apply(&restored)
		}
		before = later
	}
	return &restored
}

// overrideStep is a pair of revisions that differ in an override.
type overrideStep struct {
	before, after *state.StackRevision
	// values has the restored and the new value of each overridden variable, as strings.NewReplacer takes them.
	values []string
	// pairs are the overridden variables as NAME=VALUE.
	pairs []string
}

// newOverrideStep gives the new values to restored, which are the variables of the revision that it will be applied to.
func newOverrideStep(before, after *state.StackRevision, restored []stackspec.Variable) *overrideStep {
	step := &overrideStep{before: before, after: after}
	for _, v := range query.Deref(after.Inputs).Variables {
		if !v.IsOverride() {
			continue
		}
		step.pairs = append(step.pairs, v.Name+"="+v.Value)
		for i, old := range restored {
			if old.Name == v.Name && old.Value != "" {
				step.values = append(step.values, old.Value, v.Value)
				restored[i].Value = v.Value
			}
		}
	}
	return step
}

// secrets maps each version of a secret that the step has changed to the new one. Such a secret is one variable.
func (s *overrideStep) secrets(id, name string) string {
	i := slices.IndexFunc(s.after.Spec.Secrets, func(secret swarm.SecretSpec) bool { return secret.Name == name })
	if i < 0 || slices.Contains(s.before.Secrets, s.after.Secrets[i]) {
		return id
	}
	return s.after.Secrets[i]
}

// apply replaces the slices of r that it changes.
func (s *overrideStep) apply(r *state.StackRevision) {
	r.Secrets = slices.Clone(r.Secrets)
	for i, id := range r.Secrets {
		r.Secrets[i] = s.secrets(id, r.Spec.Secrets[i].Name)
	}
	r.Configs = replaceVersions(r.Configs, s.before.Configs, s.after.Configs)
	r.Spec.Services = slices.Clone(r.Spec.Services)
	for i := range r.Spec.Services {
		service := &r.Spec.Services[i]
		before := containersOf(s.before, service.Name)
		after := containersOf(s.after, service.Name)
		for name, c := range ownContainers(service) {
			if before[name] != nil && after[name] != nil {
				s.applyToContainer(c, before[name], after[name])
			}
		}
	}
}

// replaceVersions relies on both revisions having the same names in the same order.
func replaceVersions(ids, before, after []string) []string {
	ids = slices.Clone(ids)
	for i, id := range ids {
		if at := slices.Index(before, id); at >= 0 && len(before) == len(after) {
			ids[i] = after[at]
		}
	}
	return ids
}

func containersOf(r *state.StackRevision, service string) map[string]*swarm.ContainerSpec {
	for _, s := range r.Spec.Services {
		if s.Name == service {
			return ownContainers(&s)
		}
	}
	return nil
}

// ownContainers gives s copies of its containers, and returns them by name. That of the main one is "".
func ownContainers(s *stackspec.Service) map[string]*swarm.ContainerSpec {
	s.TaskTemplate.ContainerSpec = new(query.Deref(s.TaskTemplate.ContainerSpec))
	all := map[string]*swarm.ContainerSpec{"": s.TaskTemplate.ContainerSpec}
	if s.Run == nil {
		return all
	}
	s.Run = new(*s.Run)
	s.Run.InitContainers = slices.Clone(s.Run.InitContainers)
	s.Run.Sidecars = slices.Clone(s.Run.Sidecars)
	for i, c := range s.Run.InitContainers {
		all[c.Name] = &s.Run.InitContainers[i].Spec
	}
	for i, c := range s.Run.Sidecars {
		all[c.Name] = &s.Run.Sidecars[i].Spec
	}
	return all
}

func (s *overrideStep) applyToContainer(c, before, after *swarm.ContainerSpec) {
	c.Command = s.words(c.Command, before.Command, after.Command)
	c.Args = s.words(c.Args, before.Args, after.Args)
	if c.Healthcheck != nil {
		c.Healthcheck = new(*c.Healthcheck)
		c.Healthcheck.Test = s.words(c.Healthcheck.Test, query.Deref(before.Healthcheck).Test, query.Deref(after.Healthcheck).Test)
	}
	c.Env = s.environment(c.Env, before.Env, after.Env)
	c.Secrets = slices.Clone(c.Secrets)
	for i, ref := range c.Secrets {
		c.Secrets[i] = new(*ref)
		c.Secrets[i].SecretID = s.secrets(ref.SecretID, ref.SecretName)
	}
	c.Configs = slices.Clone(c.Configs)
	for i, ref := range c.Configs {
		c.Configs[i] = new(*ref)
		c.Configs[i].ConfigID = replaceVersions([]string{ref.ConfigID}, s.before.Configs, s.after.Configs)[0]
	}
}

// words changes a command only if the step has.
func (s *overrideStep) words(own, before, after []string) []string {
	switch {
	case slices.Equal(before, after):
		return own
	case slices.Equal(own, before):
		return after
	}
	replaced := slices.Clone(own)
	for i, word := range own {
		if !slices.Contains(after, word) {
			replaced[i] = s.replace(word)
		}
	}
	return replaced
}

func (s *overrideStep) replace(text string) string {
	return strings.NewReplacer(s.values...).Replace(text)
}

// environment changes only the variables that the step has.
func (s *overrideStep) environment(own, before, after []string) (env []string) {
	if slices.Equal(before, after) {
		return own
	}
	for _, pair := range own {
		name, value, _ := strings.Cut(pair, "=")
		was := pairOf(before, name)
		switch is := pairOf(after, name); {
		case was == is:
		case pair == was, slices.Contains(s.pairs, is):
			pair = is
		default:
			pair = name + "=" + s.replace(value)
		}
		if pair != "" {
			env = append(env, pair)
		}
	}
	return env
}

// pairOf returns NAME=VALUE, or "".
func pairOf(env []string, name string) string {
	for _, pair := range env {
		if own, _, _ := strings.Cut(pair, "="); own == name {
			return pair
		}
	}
	return ""
}
