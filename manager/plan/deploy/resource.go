package deploy

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// resourceKind is a kind of object that a stack contains besides its services.
type resourceKind struct {
	kind state.Kind // in a plan's actions
	noun string     // in errors
	// declared returns the objects of this kind in a spec.
	declared func(*stackspec.Spec) []declaration
	// stored returns the objects that are removed with a stack, and referenced reports whether
	// services name one. Both are nil for claims, which follow their OnDelete policy.
	stored     func(v *state.View, stack string) []Resource
	referenced func(services []stackspec.Service, name string) bool
}

// declaration is a resource in a spec.
type declaration struct {
	name   string
	labels *map[string]string
	check  func() error // does not depend on the state
	apply  func(*StackPlan) (action string, err error)
}

// Resource is a stored object that is removed with its stack once nothing uses it.
type Resource struct {
	Kind     state.Kind
	ID, Name string
}

// resourceKinds are in the order of creation. Services follow.
func resourceKinds() []resourceKind {
	return []resourceKind{
		{kind: state.KindNetwork, noun: "network", declared: declaredNetworks, stored: storedNetworks, referenced: attached},
		{kind: state.KindSecret, noun: "secret", declared: declaredSecrets, stored: storedSecrets, referenced: usesSecret},
		{kind: state.KindConfig, noun: "config", declared: declaredConfigs, stored: storedConfigs, referenced: usesConfig},
		{kind: "claim", noun: "volume", declared: declaredClaims},
	}
}

// resources creates and updates the stack's resources, and checks its external volumes.
func (p *StackPlan) resources() error {
	for _, k := range resourceKinds() {
		for _, r := range k.declared(&p.spec) {
			action, err := r.apply(p)
			p.faults.Add(k.noun, r.name, err)
			p.act(k.kind, r.name, action)
		}
	}
	for _, name := range p.spec.ExternalVolumes {
		p.faults.Add("volume", name, apierr.At("External", p.checkExternal(name)))
	}
	return nil
}

// Resources returns what remains to be removed of a stack after its services.
func Resources(v *state.View, stack string) []Resource { return obsolete(v, stack, &stackspec.Spec{}) }

// Empty reports whether a stack has neither services nor such resources.
func Empty(v *state.View, stack string) bool {
	for range v.ServicesOfStack(stack) {
		return false
	}
	return len(Resources(v, stack)) == 0
}

// obsolete returns the resources of a stack that spec neither declares nor refers to.
func obsolete(v *state.View, stack string, spec *stackspec.Spec) (found []Resource) {
	for _, k := range resourceKinds() {
		if k.stored == nil {
			continue
		}
		declared := k.declared(spec)
		for _, r := range k.stored(v, stack) {
			if !slices.ContainsFunc(declared, func(d declaration) bool { return d.name == r.Name }) && !k.referenced(spec.Services, r.Name) {
				found = append(found, r)
			}
		}
	}
	return found
}

func declaredNetworks(spec *stackspec.Spec) (list []declaration) {
	for i := range spec.Networks {
		n := &spec.Networks[i]
		apply := func(p *StackPlan) (string, error) { return p.network(n) }
		list = append(list, declaration{n.Name, &n.Labels, func() error { return checkStackNetwork(n) }, apply})
	}
	return list
}

func declaredSecrets(spec *stackspec.Spec) (list []declaration) {
	for i, s := range spec.Secrets {
		secret := &spec.Secrets[i]
		d := declaredValue(query.SecretValue, s, &secret.Labels)
		d.apply = func(p *StackPlan) (string, error) { return p.givenSecret(*secret) }
		if slices.Contains(spec.GeneratedSecrets, s.Name) {
			d.check = func() error { return checkGenerated(*secret) }
			d.apply = func(p *StackPlan) (string, error) { return p.generatedSecret(*secret) }
		}
		list = append(list, d)
	}
	return list
}

func declaredConfigs(spec *stackspec.Spec) (list []declaration) {
	for i, c := range spec.Configs {
		asSecret := swarm.SecretSpec{Annotations: c.Annotations, Data: c.Data, Templating: c.Templating}
		list = append(list, declaredValue(query.ConfigValue, asSecret, &spec.Configs[i].Labels))
	}
	return list
}

func declaredValue(k query.ValueKind, spec swarm.SecretSpec, labels *map[string]string) declaration {
	apply := func(p *StackPlan) (string, error) { return p.value(k, spec) }
	return declaration{spec.Name, labels, func() error { return validate.CheckValue(k, spec) }, apply}
}

func declaredClaims(spec *stackspec.Spec) (list []declaration) {
	for i := range spec.Claims {
		c := &spec.Claims[i]
		apply := func(p *StackPlan) (string, error) { return p.claim(*c) }
		list = append(list, declaration{c.Name, &c.Labels, func() error { return validate.Claim(c) }, apply})
	}
	return list
}

func storedNetworks(v *state.View, stack string) (list []Resource) {
	for n := range v.NetworksOfStack(stack) {
		list = append(list, Resource{state.KindNetwork, n.ID, n.Spec.Name})
	}
	return list
}

func storedSecrets(v *state.View, stack string) (list []Resource) {
	for s := range v.SecretsOfStack(stack) {
		list = append(list, Resource{state.KindSecret, s.ID, s.Spec.Name})
	}
	return list
}

func storedConfigs(v *state.View, stack string) (list []Resource) {
	for c := range v.ConfigsOfStack(stack) {
		list = append(list, Resource{state.KindConfig, c.ID, c.Spec.Name})
	}
	return list
}

// OnlyNetworkLeft reports whether a stack is removed except for its default network, to which other services
// are connected. That may last for good: the network is removed after them, or reused by the next deploy.
func OnlyNetworkLeft(v *state.View, stack string) bool {
	s, n := v.Stack(stack), v.NetworkByName(stack+"_default")
	if s == nil || !s.Going() || s.Waits == "" || n == nil {
		return false
	}
	left := Resources(v, stack)
	return len(left) == 1 && left[0].ID == n.ID && len(slices.Collect(v.ServicesOfNetwork(n.ID))) > 0
}
