package format

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

// part is one object of a stack, as two specs of the stack have it.
type part struct {
	name     string // with its kind: "service shop_web"
	from, to any    // nil: there is none
}

// partsOf are the objects of either spec.
func partsOf(from, to stackspec.Spec) []part {
	before, after := values(from), values(to)
	services := func(v map[string]string) func(stackspec.Service) (string, any) {
		return func(s stackspec.Service) (string, any) { return s.Name, withPolicyText(withoutIDs(plainService(s), v)) }
	}
	secrets := func(v map[string]string) func(swarm.SecretSpec) (string, any) {
		return func(s swarm.SecretSpec) (string, any) {
			return s.Name, plainValue{s.Labels, s.Templating, TruncateID(v["secret "+s.Name]), nil}
		}
	}
	configs := func(v map[string]string) func(swarm.ConfigSpec) (string, any) {
		return func(c swarm.ConfigSpec) (string, any) {
			if c.Data == nil {
				return c.Name, plainValue{c.Labels, c.Templating, TruncateID(v["config "+c.Name]), nil}
			}
			return c.Name, plainValue{c.Labels, c.Templating, "", contentLines(c.Data)}
		}
	}
	networks := func(n network.CreateRequest) (string, any) { return n.Name, n }
	return slices.Concat(
		pair("service", from.Services, to.Services, services(before), services(after)),
		pair("network", from.Networks, to.Networks, networks, networks),
		pair("secret", from.Secrets, to.Secrets, secrets(before), secrets(after)),
		pair("config", from.Configs, to.Configs, configs(before), configs(after)),
	)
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
	for _, s := range spec.Services {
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

func pair[T any](kind string, from, to []T, before, after func(T) (name string, value any)) (parts []part) {
	at := map[string]int{}
	for _, o := range from {
		name, value := before(o)
		at[name] = len(parts)
		parts = append(parts, part{name: kind + " " + name, from: value})
	}
	for _, o := range to {
		name, value := after(o)
		if i, ok := at[name]; ok {
			parts[i].to = value
		} else {
			parts = append(parts, part{name: kind + " " + name, to: value})
		}
	}
	slices.SortFunc(parts, func(a, b part) int { return cmp.Compare(a.name, b.name) })
	return parts
}

// plainService is a service without what only managers read, and without the
// label that says its image a second time.
func plainService(s stackspec.Service) stackspec.Service {
	s.RegistryAuth = ""
	s.Labels = maps.Clone(s.Labels)
	delete(s.Labels, stackspec.ImageLabel)
	return s
}

// WriteStackDiff prints what differs between two specs of a stack: objects that
// are new or gone, and the values in which the others differ.
func WriteStackDiff(w io.Writer, title string, from, to stackspec.Spec) error {
	var out strings.Builder
	fmt.Fprintln(&out, title)
	for _, p := range partsOf(from, to) {
		switch {
		case p.from == nil:
			fmt.Fprintf(&out, "+ %s\n", p.name)
		case p.to == nil:
			fmt.Fprintf(&out, "- %s\n", p.name)
		default:
			lines := diff(p.from, p.to)
			if len(lines) > 0 {
				fmt.Fprintf(&out, "  %s\n", p.name)
			}
			writeLines(&out, "    ", lines)
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}

func writeLines(w io.Writer, indent string, lines []line) {
	for _, l := range lines {
		fmt.Fprintf(w, "%s%c %s: %s\n", indent, l.sign, l.path, veil(l.value))
	}
}
