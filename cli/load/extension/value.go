package extension

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"shoal/cli/load/option"
	"shoal/internal/text/keyvalue"
	"shoal/internal/text/plain"
)

// Reporter receives findings. keys lead to a value; an item of a list is "[N]".
type Reporter interface {
	Fail(keys []string, message string)
	Note(keys []string, message string)
}

// Value is a value of a compose file. Its methods report what is invalid and return the
// zero value for it.
type Value struct {
	report Reporter
	keys   []string
	raw    any  // nil if absent
	null   bool // the key is there, without a value
}

// New returns the value at keys.
func New(report Reporter, keys []string, raw any) Value {
	return Value{report: report, keys: keys, raw: raw}
}

func (v Value) below(key string, raw any) Value {
	return New(v.report, append(slices.Clip(v.keys), key), raw)
}

// Fail reports a problem with the value.
func (v Value) Fail(format string, args ...any) { v.report.Fail(v.keys, fmt.Sprintf(format, args...)) }

// Keys returns where the value is.
func (v Value) Keys() []string { return v.keys }

// IsSet reports whether the value is present and not null.
func (v Value) IsSet() bool { return v.raw != nil }

// Get returns an entry of a mapping. The file may write its key with "-" for "_".
func (v Value) Get(key string) Value {
	values, _ := v.raw.(map[string]any)
	if _, exact := values[key]; !exact && v.has(key) {
		key = hyphenated(key)
	}
	entry := v.below(key, values[key])
	entry.null = entry.raw == nil && v.has(key)
	return entry
}

func (v Value) has(key string) bool {
	values, _ := v.raw.(map[string]any)
	_, exact := values[key]
	_, other := values[hyphenated(key)]
	return exact || other
}

func hyphenated(key string) string { return strings.ReplaceAll(key, "_", "-") }

// Mapping refuses a value that is not a mapping with only these keys.
func (v Value) Mapping(declared []Key) Value {
	var keys []string
	for _, k := range declared {
		keys = append(keys, k.Name)
	}
	values, ok := v.raw.(map[string]any)
	if !ok && v.raw != nil {
		v.Fail("must be a mapping with the keys %s", strings.Join(keys, ", "))
		v.raw = nil
	}
	for key := range values {
		switch name := keyvalue.Key(key); {
		case slices.Contains(keys, key), strings.HasPrefix(key, "x-"):
		case !slices.Contains(keys, name) || key != hyphenated(name):
			v.Get(key).Fail("unknown key; use %s", strings.Join(keys, ", "))
		case slices.Contains(v.names(""), name):
			v.Get(key).Fail("is another spelling of %s: remove one", name)
		}
	}
	return v
}

// names returns the sorted keys of a mapping whose keys the user chooses.
func (v Value) names(example string) []string {
	values, ok := v.raw.(map[string]any)
	if !ok && v.raw != nil {
		v.Fail("must be a mapping, such as %s", example)
	}
	return slices.Sorted(maps.Keys(values))
}

func (v Value) items() (items []Value) {
	list, ok := v.raw.([]any)
	if !ok && v.raw != nil {
		v.Fail("must be a list")
	}
	for i, raw := range list {
		items = append(items, v.below("["+strconv.Itoa(i)+"]", raw))
	}
	return items
}

// oneOrMore returns the items of a list, or a single value as the only one.
func (v Value) oneOrMore() []Value {
	if _, isList := v.raw.([]any); isList || !v.IsSet() {
		return v.items()
	}
	return []Value{v}
}

// oneOf returns the only one of these keys that a mapping has, or "".
func (v Value) oneOf(keys ...string) string {
	set := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !v.Get(key).IsSet() })
	if len(set) != 1 {
		v.Fail("needs exactly one of the keys %s", strings.Join(keys, ", "))
		return ""
	}
	return set[0]
}

// Text returns a scalar as text, since interpolation turns numbers into strings.
func (v Value) Text() string {
	switch raw := v.raw.(type) {
	case nil:
	case map[string]any, []any:
		v.Fail("must be a single value, not a list or mapping")
	case string:
		if raw == "" { // usually an unset variable, which must not select the default
			v.Fail("must not be empty: give a value or remove the key")
		}
		return raw
	default:
		return fmt.Sprint(raw)
	}
	return ""
}

func (v Value) required() Value {
	if !v.IsSet() {
		v.Fail("is required")
	}
	return v
}

func parsed[T any](v Value, parse func(string) (T, error)) (value T) {
	const maxQuoted = 60
	text := v.Text()
	if text == "" {
		return value
	}
	value, err := parse(text)
	if err != nil {
		v.Fail("invalid value %q: %v", plain.Cut(text, maxQuoted), err)
	}
	return value
}

// command returns a list as it is, and runs a string with sh -c.
func (v Value) command() (args []string) {
	switch v.raw.(type) {
	case nil:
	case string:
		return option.ShellCommand(v.Text())
	case []any:
		for _, item := range v.items() {
			arg, ok := item.raw.(string)
			if !ok {
				item.Fail("must be a string: put it in quotes")
			}
			args = append(args, arg)
		}
	default:
		v.Fail("must be a string or a list of strings")
	}
	return args
}

// Says reports whether a value asks for anything.
func Says(v any) bool {
	switch v := v.(type) {
	case nil:
		return false
	case bool:
		return v
	case string:
		return v != ""
	case int:
		return v != 0
	case []any:
		return len(v) > 0
	case map[string]any:
		return len(v) > 0
	}
	return true
}
