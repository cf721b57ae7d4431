package deploy

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/query"
	"shoal/manager/validate"
)

// plainError is an error without the words that Swarm puts before it, which
// Docker's clients match on: they do not come here.
type plainError struct{ error }

func (e plainError) Error() string {
	return regexp.MustCompile(`rpc error: code = \w+ desc = `).ReplaceAllString(e.error.Error(), "")
}

func (e plainError) Unwrap() error { return e.error }

// faults gathers all that is wrong with a stack, so that one try tells.
type faults []error

func (f *faults) add(kind, name string, err error) {
	if err != nil {
		*f = append(*f, fmt.Errorf("%s %s: %w", kind, name, err))
	}
}

func (f faults) err() error {
	if len(f) == 0 {
		return nil
	}
	return plainError{errors.Join(f...)}
}

// CheckStack brings the spec of a stack into its canonical form, with the
// stack's label on everything, and refuses what no state of the cluster would
// take in: by the very checks that the calls for single objects make.
func CheckStack(stack string, spec *stackspec.Spec) error {
	var f faults
	names := map[string]bool{}
	once := func(kind, name string) error {
		key := kind + " " + strings.ToLower(name)
		if names[key] {
			return apierr.Invalid("defined twice")
		}
		names[key] = true
		return nil
	}
	for i := range spec.Secrets {
		label(&spec.Secrets[i].Annotations)
	}
	for i := range spec.Configs {
		label(&spec.Configs[i].Annotations)
	}
	for i := range spec.Networks {
		n := &spec.Networks[i]
		f.add("network", n.Name, errors.Join(once("network", n.Name), own(stack, &n.Labels), checkStackNetwork(n)))
	}
	for _, k := range []query.ValueKind{query.SecretValue, query.ConfigValue} {
		for _, x := range ownedValues(spec, k) {
			f.add(string(k), x.Name, errors.Join(once(string(k), x.Name), own(stack, &x.Labels), validate.CheckValue(k, x)))
		}
	}
	for i := range spec.Claims {
		c := &spec.Claims[i]
		f.add("volume", c.Name, errors.Join(once("volume", c.Name), own(stack, &c.Labels), validate.Claim(c)))
	}
	for i := range spec.Services {
		s := &spec.Services[i]
		f.add("service", s.Name, errors.Join(once("service", s.Name), own(stack, &s.Labels), checkStackService(s)))
	}
	depends := map[string][]api.Dependency{}
	for _, s := range spec.Services {
		depends[strings.ToLower(s.Name)] = s.DependsOn
	}
	for _, s := range spec.Services {
		f.add("service", s.Name, validate.CheckCycle(s.Name, func(name string) []api.Dependency { return depends[strings.ToLower(name)] }))
	}
	slices.SortFunc(spec.Services, func(a, b stackspec.Service) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(spec.Networks, func(a, b network.CreateRequest) int { return strings.Compare(a.Name, b.Name) })
	return f.err()
}

func checkStackNetwork(n *network.CreateRequest) error {
	if n.Ingress {
		return apierr.Invalid(`Ingress: a stack cannot own the ingress network; remove it from the stack`)
	}
	return validate.CheckNetwork(n)
}

// label gives an object labels to write to.
func label(a *swarm.Annotations) {
	if a.Labels == nil {
		a.Labels = map[string]string{}
	}
}

// own puts the stack's label on an object that has none.
func own(stack string, labels *map[string]string) error {
	if *labels == nil {
		*labels = map[string]string{}
	}
	if given, ok := (*labels)[stackspec.Label]; ok && given != stack {
		return apierr.Invalid("label %s: %q does not match stack %q: remove the label", stackspec.Label, given, stack)
	}
	(*labels)[stackspec.Label] = stack
	return nil
}

func checkStackService(s *stackspec.Service) (err error) {
	nameValues(&s.ServiceSpec)
	if err := validate.CheckSpec(s); err != nil {
		return err
	}
	_, err = validate.CheckRegistryAuth("RegistryAuth", s.RegistryAuth)
	return err
}

// nameValues has references without an id say their names there until they are
// looked up, as the checks want to see one.
func nameValues(spec *swarm.ServiceSpec) {
	c := spec.TaskTemplate.ContainerSpec
	if c == nil {
		return
	}
	for _, ref := range c.Secrets {
		if ref != nil && ref.SecretID == "" {
			ref.SecretID = ref.SecretName
		}
	}
	for _, ref := range c.Configs {
		if ref != nil && ref.ConfigID == "" {
			ref.ConfigID = ref.ConfigName
		}
	}
}

// ownedValues are the secrets or configs of a stack, in the form of secrets.
func ownedValues(spec *stackspec.Spec, k query.ValueKind) (list []swarm.SecretSpec) {
	if k == query.SecretValue {
		return slices.Clone(spec.Secrets)
	}
	for _, c := range spec.Configs {
		list = append(list, swarm.SecretSpec{Annotations: c.Annotations, Data: c.Data, Templating: c.Templating})
	}
	return list
}
