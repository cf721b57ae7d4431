package deploy

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/validate"
)

// CheckStack brings the spec of a stack into its canonical form, with the
// stack's label on everything, and refuses what no state of the cluster would
// take in: by the very checks that the calls for single objects make.
func CheckStack(stack string, spec *stackspec.Spec) error {
	var f apierr.List
	names := map[string]bool{}
	once := func(kind, name string) error {
		key := kind + " " + strings.ToLower(name)
		if names[key] {
			return apierr.Invalid("defined twice")
		}
		names[key] = true
		return nil
	}
	for _, k := range resourceKinds() {
		for _, r := range k.declared(spec) {
			f.Add(k.noun, r.name, once(k.noun, r.name), own(stack, r.labels), r.check())
		}
	}
	for _, services := range [][]stackspec.Service{spec.Services, spec.CloneJobs} {
		for i := range services {
			s := &services[i]
			f.Add("service", s.Name, once("service", s.Name), own(stack, &s.Labels), checkStackService(s), checkProfile(s))
		}
	}
	for _, name := range spec.GeneratedSecrets {
		if !slices.ContainsFunc(spec.Secrets, func(s swarm.SecretSpec) bool { return s.Name == name }) {
			f.Add("secret", name, apierr.Invalid("is in GeneratedSecrets, but not in Secrets: add it there, without Data"))
		}
	}
	if err := spec.Quota.Validate(); err != nil {
		f.Add("quota", stack, apierr.Invalid("%v", err))
	}
	depends := map[string][]api.Dependency{}
	for _, s := range spec.Services {
		depends[strings.ToLower(s.Name)] = s.DependsOn
	}
	for _, s := range spec.Services {
		f.Add("service", s.Name, validate.CheckCycle(s.Name, func(name string) []api.Dependency { return depends[strings.ToLower(name)] }))
	}
	slices.SortFunc(spec.Services, func(a, b stackspec.Service) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(spec.Networks, func(a, b network.CreateRequest) int { return strings.Compare(a.Name, b.Name) })
	return f.Err()
}

func checkStackNetwork(n *network.CreateRequest) error {
	if n.Ingress {
		return apierr.Invalid(`Ingress: a stack cannot own the ingress network; remove it from the stack`)
	}
	return validate.CheckNetwork(n)
}

// own puts the stack's label on an object that has none.
func own(stack string, labels *map[string]string) error {
	if *labels == nil {
		*labels = map[string]string{}
	}
	if given, ok := (*labels)[stackspec.Label]; ok && given != stack {
		return apierr.At("Labels", apierr.Invalid("label %s: %q does not match stack %q: remove the label", stackspec.Label, given, stack))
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
