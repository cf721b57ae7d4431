package query

import (
	"bytes"
	"crypto/subtle"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/raftstore/state"
)

// ValueKind is a kind of value, secret or config: all that tells them apart.
// It is the word that messages use.
type ValueKind state.Kind

// The kinds of values.
const (
	SecretValue = ValueKind(state.KindSecret)
	ConfigValue = ValueKind(state.KindConfig)
)

// Value is a version of a secret or config. Its spec's Data may be secret.
type Value struct {
	swarm.Meta
	ID     string
	Number uint64
	Spec   swarm.SecretSpec
	// Replaced is that of a secret.
	Replaced []string
}

// ValueOfSecret converts a secret, which may be nil.
func ValueOfSecret(s *state.Secret) *Value {
	if s == nil {
		return nil
	}
	return &Value{Meta: s.Meta, ID: s.ID, Number: s.VersionNumber(), Spec: s.Spec, Replaced: s.Replaced}
}

// ValueOfConfig converts a config, which may be nil.
func ValueOfConfig(c *state.Config) *Value {
	if c == nil {
		return nil
	}
	spec := swarm.SecretSpec{Annotations: c.Spec.Annotations, Data: c.Spec.Data, Templating: c.Spec.Templating}
	return &Value{Meta: c.Meta, ID: c.ID, Number: c.VersionNumber(), Spec: spec}
}

// FullName names this one version, whichever the newest is.
func (x *Value) FullName() string { return x.Spec.Name + "@" + strconv.FormatUint(x.Number, 10) }

// AnswersTo reports whether a reference by name may mean this version.
func (x *Value) AnswersTo(name string) bool { return name == x.Spec.Name || name == x.FullName() }

func mapped[A, B any](seq iter.Seq[A], f func(A) B) iter.Seq[B] {
	return func(yield func(B) bool) {
		for a := range seq {
			if !yield(f(a)) {
				return
			}
		}
	}
}

// Get returns the version with an ID, or nil.
func (k ValueKind) Get(v *state.View, id string) *Value {
	if k == ConfigValue {
		return ValueOfConfig(v.Config(id))
	}
	return ValueOfSecret(v.Secret(id))
}

// Versions are those of a name, newest first.
func (k ValueKind) Versions(v *state.View, name string) []*Value {
	if k == ConfigValue {
		return slices.Collect(mapped(v.ConfigVersions(name), ValueOfConfig))
	}
	return slices.Collect(mapped(v.SecretVersions(name), ValueOfSecret))
}

func (k ValueKind) byPrefix(v *state.View) func(string) iter.Seq[*Value] {
	return func(prefix string) iter.Seq[*Value] {
		if k == ConfigValue {
			return mapped(v.ConfigsByPrefix(prefix), ValueOfConfig)
		}
		return mapped(v.SecretsByPrefix(prefix), ValueOfSecret)
	}
}

// Newest is the version that has the name, nil if there is none.
func (k ValueKind) Newest(v *state.View, name string) *Value {
	if k == ConfigValue {
		return ValueOfConfig(v.ConfigByName(name))
	}
	return ValueOfSecret(v.SecretByName(name))
}

// IsNewest reports whether x is the newest version of its name.
func (k ValueKind) IsNewest(v *state.View, x *Value) bool { return k.Newest(v, x.Spec.Name).ID == x.ID }

// Named is what a name means: the newest version, or the one that it names by
// its number.
func (k ValueKind) Named(v *state.View, ref string) *Value {
	name, number, numbered := strings.Cut(ref, "@")
	if !numbered {
		return k.Newest(v, ref)
	}
	n, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		return nil
	}
	for _, x := range k.Versions(v, name) {
		if x.Number == n {
			return x
		}
	}
	return nil
}

// Find finds a version by ID, NAME, NAME@N or ID prefix.
func (k ValueKind) Find(v *state.View, ref string) (*Value, error) {
	byID := func(id string) *Value { return k.Get(v, id) }
	return choose(string(k), ref, byID, one(k.Named(v, ref)), k.byPrefix(v)(ref))
}

// Object is what is stored of a value.
func (k ValueKind) Object(x *Value) state.Object {
	if k == ConfigValue {
		c := &state.Config{Number: x.Number}
		c.ID, c.Spec = x.ID, configSpec(x.Spec)
		return c
	}
	s := &state.Secret{Number: x.Number, Replaced: x.Replaced}
	s.ID, s.Spec = x.ID, x.Spec
	return s
}

func configSpec(s swarm.SecretSpec) swarm.ConfigSpec {
	return swarm.ConfigSpec{Annotations: s.Annotations, Data: s.Data, Templating: s.Templating}
}

// Present is what clients see of a value: of a secret all but its data. name
// tells which version it is: one that is not the newest goes by its full name.
func (k ValueKind) Present(x *Value, name string) any {
	spec := x.Spec
	spec.Name = name
	if k == ConfigValue {
		return swarm.Config{ID: x.ID, Meta: x.Meta, Spec: configSpec(spec)}
	}
	spec.Data = nil
	return swarm.Secret{ID: x.ID, Meta: x.Meta, Spec: spec}
}

// ShownName is the name under which a version is shown to who asked for ref.
func (k ValueKind) ShownName(v *state.View, x *Value, ref string) string {
	if ref == x.FullName() || !k.IsNewest(v, x) {
		return x.FullName()
	}
	return x.Spec.Name
}

// Filtered yields the newest versions that f lets through, and older ones that
// it names in full: so a client that looks names up can pin a version.
func (k ValueKind) Filtered(v *state.View, f Filter) iter.Seq[any] {
	asked := append(f.values("name"), f.values("names")...)
	return func(yield func(any) bool) {
		for x := range byPrefixes(f.values("id"), k.byPrefix(v)) {
			name := x.Spec.Name
			switch {
			case slices.Contains(asked, x.FullName()):
				name = x.FullName()
			case !k.IsNewest(v, x):
				continue
			}
			if !f.prefix("name", name) || !f.Exact("names", name) || !f.Labels("label", x.Spec.Labels) {
				continue
			}
			if !yield(k.Present(x, name)) {
				return
			}
		}
	}
}

// History returns the versions of a name with their services, newest first.
func (k ValueKind) History(v *state.View, name string) []api.ValueVersion {
	list := []api.ValueVersion{}
	for _, x := range k.Versions(v, name) {
		item := api.ValueVersion{ID: x.ID, Version: x.Number, CreatedAt: x.CreatedAt, Services: []string{}}
		for s := range v.ServicesUsing(x.ID) {
			item.Services = append(item.Services, s.Spec.Name)
		}
		slices.Sort(item.Services)
		list = append(list, item)
	}
	return list
}

// MapReferences replaces the ids that a spec refers to. What the spec shares
// with others stays as it is.
func (k ValueKind) MapReferences(spec *swarm.ServiceSpec, to func(id, name string) string) {
	c := *spec.TaskTemplate.ContainerSpec
	if k == ConfigValue {
		c.Configs = slices.Clone(c.Configs)
		for i, ref := range c.Configs {
			next := *ref
			next.ConfigID = to(ref.ConfigID, ref.ConfigName)
			c.Configs[i] = &next
		}
	} else {
		c.Secrets = slices.Clone(c.Secrets)
		for i, ref := range c.Secrets {
			next := *ref
			next.SecretID = to(ref.SecretID, ref.SecretName)
			c.Secrets[i] = &next
		}
	}
	spec.TaskTemplate.ContainerSpec = &c
}

// Same compares data, in constant time for secrets.
func (k ValueKind) Same(a, b []byte) bool {
	if k == ConfigValue {
		return bytes.Equal(a, b)
	}
	return subtle.ConstantTimeCompare(a, b) == 1
}
