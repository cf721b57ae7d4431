package query

import (
	"iter"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/filters"

	"shoal/internal/apierr"
)

// Filter is what a list is restricted to. Values of one key are alternatives,
// except for labels, which must all be there; keys must all match.
type Filter struct {
	Args filters.Args
}

// DecodeFilters parses Docker's JSON filters and rejects keys that are not accepted.
func DecodeFilters(text string, accepted ...string) (Filter, error) {
	args, err := filters.FromJSON(text)
	if err != nil {
		return Filter{}, apierr.Invalid("%v", err)
	}
	keys := args.Keys()
	slices.Sort(keys)
	for _, k := range keys {
		if !slices.Contains(accepted, k) {
			return Filter{}, apierr.Invalid("invalid filter '%s'", k)
		}
	}
	return Filter{args}, nil
}

// Has reports whether the filter restricts key at all.
func (f Filter) Has(key string) bool { return len(f.values(key)) > 0 }

// values are the values given for key, sorted.
func (f Filter) values(key string) []string {
	values := f.Args.Get(key)
	slices.Sort(values)
	return values
}

// Exact reports whether value is one of those given.
func (f Filter) Exact(key, value string) bool {
	values := f.Args.Get(key)
	return len(values) == 0 || slices.Contains(values, value)
}

// prefix reports whether value begins with one of those given.
func (f Filter) prefix(key, value string) bool { return matchesPrefix(f.Args.Get(key), value) }

// matchesPrefix reports whether value begins with one of the prefixes, or there are none.
func matchesPrefix(prefixes []string, value string) bool {
	return len(prefixes) == 0 || slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(value, p) })
}

// Labels reports whether labels hold every "k" and "k=v" that was given.
func (f Filter) Labels(key string, labels map[string]string) bool {
	return matchesLabels(f.Args.Get(key), labels)
}

func matchesLabels(wanted []string, labels map[string]string) bool {
	for _, want := range wanted {
		k, v, _ := strings.Cut(want, "=")
		have, ok := labels[k]
		if !ok || v != "" && v != have {
			return false
		}
	}
	return true
}

// Fuzzy reports whether one of the values given is equal to, or begins, one of
// the candidates: how events are filtered.
func (f Filter) Fuzzy(key string, candidates ...string) bool {
	return slices.ContainsFunc(candidates, func(c string) bool { return f.prefix(key, c) })
}

// byPrefixes yields what scan yields for each of the prefixes, each object
// once; everything if there are none.
func byPrefixes[T any](prefixes []string, scan func(string) iter.Seq[T]) iter.Seq[T] {
	if len(prefixes) == 0 {
		return scan("")
	}
	sorted := slices.Sorted(slices.Values(prefixes))
	return func(yield func(T) bool) {
		for i, p := range sorted {
			if slices.ContainsFunc(sorted[:i], func(q string) bool { return strings.HasPrefix(p, q) }) {
				continue // seen already
			}
			for o := range scan(p) {
				if !yield(o) {
					return
				}
			}
		}
	}
}

// EnumFilter returns the values of a filter that has only some, in lower
// case. An empty value is no restriction.
func EnumFilter(f Filter, key string, allowed ...string) (values []string, err error) {
	for _, v := range f.values(key) {
		switch lower := strings.ToLower(v); {
		case v == "":
		case slices.Contains(allowed, lower):
			values = append(values, lower)
		default:
			return nil, apierr.Failed("Invalid %s filter: '%s'", key, v)
		}
	}
	return values, nil
}
