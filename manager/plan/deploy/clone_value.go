package deploy

import (
	"path"
	"slices"
	"strings"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/confine"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// refuseValuesOfSource keeps further keys and addresses of its source from a clone that reaches the outside.
// The user has accepted those that it had when it was opened, and those that were set on it.
func (p *StackPlan) refuseValuesOfSource() {
	c := p.base.Clone(p.stack)
	if c == nil || !c.Outbound || p.automatic {
		return
	}
	const refusal = `it would get the value of stack %s, and this clone reaches the outside: give it another, or confirm that one, with "shoal %s"`
	for _, name := range p.variablesOfSource(c) {
		p.faults.Add("variable", name, apierr.Conflict(refusal, c.Source, "env set "+c.Stack+" "+name))
	}
	for _, name := range p.secretsOfSource(c) {
		command := "secret set"
		if p.base.SecretByName(name) == nil {
			command = "secret create --label " + stackspec.Label + "=" + c.Stack
		}
		p.faults.Add("secret", name, apierr.Conflict(refusal, c.Source, command+" "+name+" FILE"))
	}
}

func (p *StackPlan) variablesOfSource(c *state.Clone) (names []string) {
	had := query.Deref(Inputs(p.base, p.stack)).Variables
	theirs := query.Deref(Inputs(p.base, c.Source)).Variables
	for _, variable := range query.Deref(p.inputs).Variables {
		isKept := slices.ContainsFunc(had, func(old stackspec.Variable) bool { return old.Name == variable.Name && old.Value == variable.Value })
		isAccepted := isKept || variable.IsOverride() || variable.Value == ""
		if !isAccepted && !p.isImageVersion(variable.Value) && query.IsShared(variable, theirs) {
			names = append(names, variable.Name)
		}
	}
	return slices.Compact(names)
}

// isImageVersion is true of a value that selects the version of an image, which each release brings to both stacks.
func (p *StackPlan) isImageVersion(value string) bool {
	return slices.ContainsFunc(p.spec.Services, func(s stackspec.Service) bool {
		image, _, _ := strings.Cut(query.Deref(s.TaskTemplate.ContainerSpec).Image, "@")
		return isVersionOf(image, value) || isVersionOf(s.Labels[stackspec.ImageLabel], value)
	})
}

// isVersionOf is false of the repository alone, because a name such as "postgres" is also a common password.
func isVersionOf(image, value string) bool {
	_, version, hasVersion := strings.Cut(path.Base(image), ":")
	return hasVersion && (value == image || strings.Contains(version, value))
}

// secretsOfSource leaves out shipped files, and the secrets that hold a variable.
func (p *StackPlan) secretsOfSource(c *state.Clone) (names []string) {
	variables := query.Deref(p.inputs).Variables
	for own := range p.view().SecretsOfStack(c.Stack) {
		isNew := p.base.Secret(own.ID) == nil
		isVariable := slices.ContainsFunc(variables, func(v stackspec.Variable) bool { return v.Value == string(own.Spec.Data) })
		if isNew && !isVariable && own.Spec.Labels[stackspec.BindLabel] == "" && confine.HasValueOfSource(p.base, c, own) {
			names = append(names, own.Spec.Name)
		}
	}
	return names
}
