package specdiff

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/imagespec"
	"shoal/api/stackspec"
)

// Part is one object of a stack, as two specs of the stack have it.
type Part struct {
	Name     string // with its kind: "service shop_web"
	From, To any    // nil: there is none
}

// Parts returns the objects of either spec.
func Parts(from, to stackspec.Spec) []Part {
	from.Services = withAutoscaledReplicas(from.Services, to.Services)
	return exactParts(from, to)
}

// exactParts also compares the replicas of autoscaled services.
func exactParts(from, to stackspec.Spec) []Part {
	before, after := values(from), values(to)
	services := func(v map[string]string) func(stackspec.Service) (string, any) {
		return func(s stackspec.Service) (string, any) { return s.Name, withPolicyText(withoutIDs(PlainService(s), v)) }
	}
	secrets := func(v map[string]string) func(swarm.SecretSpec) (string, any) {
		return func(s swarm.SecretSpec) (string, any) {
			return s.Name, plainValue{s.Labels, s.Templating, shortID(v["secret "+s.Name]), nil}
		}
	}
	configs := func(v map[string]string) func(swarm.ConfigSpec) (string, any) {
		return func(c swarm.ConfigSpec) (string, any) {
			if c.Data == nil {
				return c.Name, plainValue{c.Labels, c.Templating, shortID(v["config "+c.Name]), nil}
			}
			return c.Name, plainValue{c.Labels, c.Templating, "", contentLines(c.Data)}
		}
	}
	networks := func(n network.CreateRequest) (string, any) { return n.Name, n }
	return slices.Concat(
		pair("service", from.AllServices(), to.AllServices(), services(before), services(after)),
		pair("network", from.Networks, to.Networks, networks, networks),
		pair("secret", from.Secrets, to.Secrets, secrets(before), secrets(after)),
		pair("config", from.Configs, to.Configs, configs(before), configs(after)),
	)
}

// withAutoscaledReplicas gives the services that are autoscaled in both specs the replica count of the later one.
// A revision records the count of its time, and no deploy has changed that.
func withAutoscaledReplicas(earlier, later []stackspec.Service) []stackspec.Service {
	autoscaled := map[string]*swarm.ReplicatedService{}
	for _, s := range later {
		if !s.Autoscale.IsZero() {
			autoscaled[s.Name] = s.Mode.Replicated
		}
	}
	earlier = slices.Clone(earlier)
	for i, s := range earlier {
		if autoscaled[s.Name] != nil && !s.Autoscale.IsZero() {
			earlier[i].Mode.Replicated = autoscaled[s.Name]
		}
	}
	return earlier
}

// plainValue is a secret or config as it is compared: by its content if that is
// known, else by the id of its version.
type plainValue struct {
	Labels     map[string]string
	Templating *swarm.Driver
	Version    string
	Data       []string // lines
}

func contentLines(data []byte) []string {
	if !utf8.Valid(data) {
		return []string{fmt.Sprintf("%d bytes of binary data", len(data))}
	}
	return strings.Split(strings.TrimSuffix(string(data), "\n"), "\n")
}

// values are the ids of the secrets and configs that the stack owns, as its
// services refer to them.
func values(spec stackspec.Spec) map[string]string {
	ids := map[string]string{}
	for _, s := range spec.Secrets {
		ids["secret "+s.Name] = ""
	}
	for _, c := range spec.Configs {
		ids["config "+c.Name] = ""
	}
	for _, s := range spec.AllServices() {
		c := s.TaskTemplate.ContainerSpec
		if c == nil {
			continue
		}
		for _, r := range c.Secrets {
			if _, own := ids["secret "+r.SecretName]; own {
				ids["secret "+r.SecretName] = r.SecretID
			}
		}
		for _, r := range c.Configs {
			if _, own := ids["config "+r.ConfigName]; own {
				ids["config "+r.ConfigName] = r.ConfigID
			}
		}
	}
	return ids
}

// withoutIDs leaves the ids of own values out: they are told of once.
func withoutIDs(s stackspec.Service, own map[string]string) stackspec.Service {
	if s.TaskTemplate.ContainerSpec == nil {
		return s
	}
	c := *s.TaskTemplate.ContainerSpec
	c.Secrets, c.Configs = slices.Clone(c.Secrets), slices.Clone(c.Configs)
	for i, r := range c.Secrets {
		if _, ok := own["secret "+r.SecretName]; ok {
			plain := *r
			plain.SecretID, c.Secrets[i] = "", &plain
		}
	}
	for i, r := range c.Configs {
		if _, ok := own["config "+r.ConfigName]; ok {
			plain := *r
			plain.ConfigID, c.Configs[i] = "", &plain
		}
	}
	s.TaskTemplate.ContainerSpec = &c
	return s
}

func pair[T any](kind string, from, to []T, before, after func(T) (name string, value any)) (parts []Part) {
	at := map[string]int{}
	for _, o := range from {
		name, value := before(o)
		at[name] = len(parts)
		parts = append(parts, Part{Name: kind + " " + name, From: value})
	}
	for _, o := range to {
		name, value := after(o)
		if i, ok := at[name]; ok {
			parts[i].To = value
		} else {
			parts = append(parts, Part{Name: kind + " " + name, To: value})
		}
	}
	slices.SortFunc(parts, func(a, b Part) int { return cmp.Compare(a.Name, b.Name) })
	return parts
}

// PlainService is a service without what only managers read, and without the
// labels that describe its image a second time.
func PlainService(s stackspec.Service) stackspec.Service {
	s.RegistryAuth = ""
	s.Labels = maps.Clone(s.Labels)
	delete(s.Labels, stackspec.ImageLabel)
	delete(s.Labels, imagespec.InputsLabel)
	return s
}

// policyText is a service whose policies are compared in the form that users write.
type policyText struct {
	stackspec.Service
	Autoscale, Job string                              `json:",omitempty"`
	Strategy       struct{ Canary, BlueGreen *string } `json:",omitzero"`
	Routes         []string                            `json:",omitempty"`
}

func withPolicyText(s stackspec.Service) policyText {
	out := policyText{Service: s}
	if !s.Autoscale.IsZero() {
		out.Autoscale = s.Autoscale.String()
	}
	if !s.Job.IsZero() {
		out.Job = s.Job.String()
	}
	switch {
	case s.Strategy.IsZero():
	case s.Strategy.Canary != nil:
		out.Strategy.Canary = new(s.Strategy.Canary.String())
	default:
		out.Strategy.BlueGreen = new(s.Strategy.BlueGreen.String())
	}
	for _, r := range s.Routes {
		out.Routes = append(out.Routes, r.String())
	}
	return out
}

// ServiceLines compares two specs of a service, with their policies in the form that users write.
func ServiceLines(from, to stackspec.Service) []Line {
	return Lines(withPolicyText(PlainService(from)), withPolicyText(PlainService(to)))
}

func shortID(id string) string { return id[:min(len(id), 12)] }
