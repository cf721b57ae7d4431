package stackenv

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/cli/load/compose"
	"shoal/internal/apierr"
)

// checkEffect refuses the change of a variable that would not do what its user expects. p is loaded with the change.
func (c Change) checkEffect(p *compose.Project, name string) error {
	isSet := c.Values[name] != nil
	isStored := slices.ContainsFunc(c.Stored.Inputs.Variables, func(v stackspec.Variable) bool { return v.Name == name })
	isKnown := isSet && p.Uses(name) || !isSet && isStored
	for _, s := range p.Spec.Services {
		isMeant := s.Name == c.Service || c.Service == "" && !isKnown
		if !isMeant {
			continue
		}
		sources := sourcesOf(p, s.Name, name)
		value, hasValue := valueIn(s.ServiceSpec, name)
		isIndependent := hasValue && !slices.Contains(sources, name)
		if isIndependent && (!isKnown || c.misses(s.Name, name, value)) {
			return independentError(s.Name, name, sources)
		}
	}
	switch {
	case isKnown, isSet && c.Stored.HasSource: // or a commit could not begin to use a password
		return nil
	case isSet:
		return apierr.Invalid(`no file of stack %s uses %s: add "%[2]s: ${%[2]s:-}" to the environment of a service, and deploy it`, c.Stack, name)
	}
	return apierr.Invalid(`stack %s has no variable %s: see "shoal env ls %[1]s"`, c.Stack, name)
}

// misses reports whether a container's variable has kept its running value, although the change asks for another.
func (c Change) misses(service, name, loaded string) bool {
	isAsked := c.Values[name] != nil && *c.Values[name] == loaded
	return !isAsked && slices.ContainsFunc(c.Stored.Running, func(running swarm.ServiceSpec) bool {
		value, hasValue := valueIn(running, name)
		return running.Name == service && hasValue && value == loaded
	})
}

// independentError explains a container's variable that does not follow the stack's variable of its name.
func independentError(service, name string, sources []string) error {
	if len(sources) > 0 {
		return apierr.Invalid("%s of service %s gets its value from %s: change that instead", name, service, strings.Join(sources, " and "))
	}
	return apierr.Invalid(`the compose file has the value of %s for service %s: change it there, or write "%[1]s: ${%[1]s:-VALUE}", and deploy it`, name, service)
}

// sourcesOf returns the variables that the files interpolate into a variable of a service's container.
func sourcesOf(p *compose.Project, service, name string) (sources []string) {
	for _, v := range p.Gaps.Variables {
		mayBeOfService := v.Service == service || v.Service == ""
		if mayBeOfService && v.Key == "environment" && v.Entry == name {
			sources = append(sources, v.Name)
		}
	}
	slices.Sort(sources)
	return slices.Compact(sources)
}

func valueIn(s swarm.ServiceSpec, name string) (string, bool) {
	if s.TaskTemplate.ContainerSpec == nil {
		return "", false
	}
	for _, variable := range s.TaskTemplate.ContainerSpec.Env {
		if value, isNamed := strings.CutPrefix(variable, name+"="); isNamed {
			return value, true
		}
	}
	return "", false
}
