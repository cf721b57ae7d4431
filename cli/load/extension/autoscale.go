package extension

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"shoal/api/autoscale"
)

// AutoscaleError is a fault at a path below x-autoscale. List items are written as "[0]".
type AutoscaleError struct {
	Path    []string
	Problem string
}

// Autoscale converts the value of x-autoscale: the short form as a string, or a mapping.
func Autoscale(value any) (*autoscale.Policy, *AutoscaleError) {
	var f flattener
	var p *autoscale.Policy
	var err error
	switch v := value.(type) {
	case string:
		p, err = autoscale.Parse(v)
	case map[string]any:
		if f.policy(nil, v); f.err != nil {
			return nil, f.err
		}
		p, err = autoscale.FromPairs(f.pairs)
	default:
		err = errors.New(`must be a mapping such as {cpu: 70%, max: 10}, or a string such as "cpu=70%,max=10"`)
	}
	if err != nil {
		return nil, f.locate(err)
	}
	return p, nil
}

type keyPath []string

func (p keyPath) next(key string) keyPath { return append(slices.Clip(p), key) }

// flattener collects pairs, where each was written, and the first structural fault.
type flattener struct {
	pairs []autoscale.Pair
	paths []keyPath
	err   *AutoscaleError
}

func (f *flattener) fail(at keyPath, format string, args ...any) {
	if f.err == nil {
		f.err = &AutoscaleError{at, fmt.Sprintf(format, args...)}
	}
}

// locate finds the pair that an error of the parser is about.
func (f *flattener) locate(err error) *AutoscaleError {
	fault, ok := errors.AsType[*autoscale.Error](err)
	isShortForm := len(f.paths) == 0
	if !ok || fault.Position == 0 || isShortForm {
		return &AutoscaleError{nil, err.Error()}
	}
	return &AutoscaleError{f.paths[fault.Position-1], fault.Problem}
}

func normal(key string) string { return strings.ReplaceAll(strings.ToLower(key), "_", "-") }

func (f *flattener) text(at keyPath, value any) string {
	switch value.(type) {
	case nil:
		return ""
	case map[string]any, []any:
		f.fail(at, "must be a single value, not a list or mapping")
	}
	return fmt.Sprint(value)
}

func (f *flattener) add(at keyPath, key string, value any) {
	f.pairs, f.paths = append(f.pairs, autoscale.Pair{Key: key, Value: f.text(at, value)}), append(f.paths, at)
}

// policy flattens the top-level mapping or an item of metrics. Mappings have no order,
// so a key that starts a signal or window goes before the keys that belong to it.
func (f *flattener) policy(at keyPath, m map[string]any) {
	var starts, plain, nested []string
	for _, key := range slices.Sorted(maps.Keys(m)) {
		_, isMapping := m[key].(map[string]any)
		_, isList := m[key].([]any)
		switch name := normal(key); {
		case strings.HasPrefix(name, "x-"):
		case isMapping || isList:
			nested = append(nested, key)
		case name == "metrics" || name == "up" || name == "down":
			f.fail(at.next(key), "must be a list or mapping, such as metrics: [{cpu: 70%%}] or down: {window: 30s}")
		case name == "prometheus" || name == "http" || name == "schedule":
			starts = append(starts, key)
		default:
			plain = append(plain, key)
		}
	}
	if slices.Contains(starts, "prometheus") && slices.Contains(starts, "http") {
		f.fail(at.next("http"), "cannot stand beside prometheus in one flat mapping: list both under metrics")
	}
	for _, key := range append(starts, plain...) {
		f.add(at.next(key), normal(key), m[key])
	}
	for _, key := range nested {
		f.nested(at.next(key), normal(key), m[key])
	}
}

func (f *flattener) nested(at keyPath, name string, value any) {
	items, isList := value.([]any)
	m, isMapping := value.(map[string]any)
	switch keys := sectionKeys(name); {
	case isList && slices.Contains([]string{"metrics", "schedule", "prometheus", "http"}, name):
		for i, item := range items {
			f.nested(at.next(fmt.Sprintf("[%d]", i)), name, item)
		}
	case name == "metrics" && isMapping:
		f.policy(at, m)
	case name == "metrics":
		f.fail(at, "must be a mapping, such as {cpu: 70%%}")
	case keys != nil && isMapping:
		f.section(at, name, m, keys)
	case keys != nil:
		f.fail(at, "must be a mapping with the keys %s", keyNames(keys))
	default:
		f.add(at, name, value)
	}
}
