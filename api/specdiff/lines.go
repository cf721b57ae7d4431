// Package specdiff compares the specs of services, stacks and releases, and hides the
// sensitive values in the result. The CLI and the dashboard share it.
package specdiff

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Line is a value that only one of two specs has.
type Line struct {
	Path  string
	Sign  byte // '-' or '+'
	Value string
}

// Lines compares two specs value by value: fields by their paths, the words of
// a list as a set, its objects by their place.
func Lines(from, to any) (lines []Line) {
	count := map[Line]int{}
	for _, side := range []struct {
		spec any
		sign int
	}{{from, -1}, {to, +1}} {
		raw, err := json.Marshal(side.spec)
		if err != nil {
			continue // a spec that came as JSON is JSON
		}
		var v any
		if json.Unmarshal(raw, &v) != nil {
			continue
		}
		flatten("", v, func(path, value string) { count[Line{Path: path, Value: value}] += side.sign })
	}
	for l, n := range count {
		if l.Sign = '+'; n < 0 {
			l.Sign = '-'
		}
		if n != 0 {
			lines = append(lines, l)
		}
	}
	slices.SortFunc(lines, func(a, b Line) int {
		if c := strings.Compare(a.Path, b.Path); c != 0 {
			return c
		}
		if a.Sign != b.Sign {
			return int(b.Sign) - int(a.Sign) // '-' is the larger
		}
		return strings.Compare(a.Value, b.Value)
	})
	return lines
}

// flatten yields the plain values inside v, with their paths.
func flatten(path string, v any, yield func(path, value string)) {
	switch v := v.(type) {
	case map[string]any:
		for k, inner := range v {
			at := k
			if path != "" {
				at = path + "." + k
			}
			flatten(at, inner, yield)
		}
	case []any:
		for i, inner := range v {
			at := path
			switch inner.(type) {
			case map[string]any, []any:
				at = fmt.Sprintf("%s[%d]", path, i)
			}
			flatten(at, inner, yield)
		}
	case nil:
	case string:
		yield(path, v)
	case float64:
		yield(path, strconv.FormatFloat(v, 'f', -1, 64))
	default:
		yield(path, fmt.Sprint(v))
	}
}
