package service

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/cli/opts"
	"github.com/docker/go-units"

	"shoal/api/runspec"
	"shoal/cli/command"
)

// mode is one of a few words; "" goes back to the engine's default.
type mode[T ~string] struct {
	p     *T
	words []string
}

func (m mode[T]) Set(s string) error {
	if s != "" && !slices.Contains(m.words, s) {
		return fmt.Errorf("must be one of %s", command.QuoteAll(m.words))
	}
	*m.p = T(s)
	return nil
}

// size is a number of bytes; -1 has a meaning of its own where least allows it.
type size struct {
	p     *int64
	least int64
}

func (b size) Set(s string) error {
	if s == "-1" && b.least == -1 {
		*b.p = -1
		return nil
	}
	n, err := units.RAMInBytes(s)
	if err != nil || n < 0 {
		return errors.New(`must be a size such as "512m" or "2g"`)
	}
	*b.p = n
	return nil
}

// swappiness is 0 to 100; -1 leaves it to the node.
type swappiness struct{ p **int64 }

func (w swappiness) Set(s string) error {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n < -1 || n > 100 {
		return errors.New("must be an integer from 0 to 100, or -1")
	}
	*w.p = &n
	if n == -1 {
		*w.p = nil
	}
	return nil
}

// gpus takes back all requests when it is "".
type gpus struct{ *opts.GpuOpts }

// Set implements value.
func (g *gpus) Set(s string) error {
	if s == "" {
		*g.GpuOpts = opts.GpuOpts{}
		return nil
	}
	return g.GpuOpts.Set(s)
}

// many is a list flag whose values are of type T.
type many[T any] struct {
	parse func(string) ([]T, error)
	key   func(T) string // an entry with the same one is replaced
	field func(*runspec.Spec) *[]T
	// merge is for lists that field cannot point at.
	merge func(r *runspec.Spec, add []T, rm []string)
}

// values are what one list flag was given.
type values[T any] struct {
	list  []T
	texts []string
	parse func(string) ([]T, error)
}

// Set implements value.
func (v *values[T]) Set(s string) error {
	more, err := v.parse(s)
	if err != nil {
		return err
	}
	v.list, v.texts = append(v.list, more...), append(v.texts, s)
	return nil
}

func (v *values[T]) String() string { return strings.Join(v.texts, ", ") }

// manifold adds a list flag: one in create, a pair in update.
func manifold[T any](s *serviceFlags, name, usage string, m many[T]) *command.Flag {
	add, rm := &values[T]{parse: m.parse}, &values[string]{parse: one(command.ValidateKey)}
	f := s.listFlag(add, rm, "list", name, "", usage)
	set := setting{[]*command.Flag{f}, func(r *runspec.Spec) {
		if m.merge != nil {
			m.merge(r, add.list, rm.list)
			return
		}
		field := m.field(r)
		*field = merged(*field, add.list, rm.list, m.key)
	}}
	if s.update {
		set.flags = append(set.flags, s.Find(name+"-rm"))
	}
	s.run.settings = append(s.run.settings, set)
	return f
}

// merged removes by key, and adds in the place of what has the same key.
func merged[T any](list, add []T, rm []string, key func(T) string) []T {
	out := slices.DeleteFunc(slices.Clone(list), func(v T) bool { return slices.Contains(rm, key(v)) })
	for _, v := range add {
		i := slices.IndexFunc(out, func(o T) bool { return key(o) == key(v) })
		if i < 0 {
			out = append(out, v)
			continue
		}
		out[i] = v
	}
	if len(out) == 0 {
		return nil
	}
	return out
}

// runMap is a list flag of KEY and VALUE, with a separator between them.
func (s *serviceFlags) runMap(name, usage, separator string, field func(*runspec.Spec) *map[string]string) *command.Flag {
	parse := func(text string) ([][2]string, error) {
		k, v, found := strings.Cut(text, separator)
		if k == "" || !found && separator == "=" {
			return nil, errors.New("missing key or " + separator)
		}
		return [][2]string{{k, v}}, nil
	}
	return manifold(s, name, usage, many[[2]string]{parse: parse, merge: func(r *runspec.Spec, add [][2]string, rm []string) {
		m := maps.Clone(*field(r))
		for _, key := range rm {
			delete(m, key)
		}
		for _, kv := range add {
			if m == nil {
				m = map[string]string{}
			}
			m[kv[0]] = kv[1]
		}
		*field(r) = m
	}})
}

func one(valid opts.ValidatorFctType) func(string) ([]string, error) {
	return func(s string) ([]string, error) {
		v, err := valid(s)
		return []string{v}, err
	}
}

func each[T any](parse func(string) (*T, error)) func(string) ([]T, error) {
	return func(s string) ([]T, error) {
		v, err := parse(s)
		if err != nil {
			return nil, err
		}
		return []T{*v}, nil
	}
}

// securityKey: several labels may stand beside each other, and there is one of
// each other option.
func securityKey(opt string) string {
	k, _, found := strings.Cut(opt, "=")
	if !found {
		k, _, _ = strings.Cut(opt, ":")
	}
	if k == "label" {
		return opt
	}
	return k
}
