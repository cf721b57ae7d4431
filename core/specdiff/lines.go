// Package specdiff compares the specs of services, stacks and releases, and hides the
// sensitive values in the result. The CLI and the dashboard share it.
package specdiff

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/text/shellword"
)

// Line is a value that only one of two specs has.
type Line struct {
	Path string
	Sign byte // '-' or '+'
	// Value may contain secrets, unless a [Masker] has hidden those of the specs.
	Value string
	// words are the parts of Value if it is an ordered list.
	words []string
}

// Text returns the value to print, in which placeholders are not quoted.
func (l Line) Text() string { return Masker{}.value(l) }

// Lines compares two specs value by value: fields by their paths, command lines and other
// ordered lists as a whole, other lists of words as sets, and objects by their place in a list.
func Lines(from, to any) (lines []Line) {
	type key struct{ path, value string }
	count, words := map[key]int{}, map[key][]string{}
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
		flatten("", v, func(l Line) {
			k := key{l.Path, l.Value}
			count[k] += side.sign
			words[k] = l.words
		})
	}
	for k, n := range count {
		l := Line{Path: k.path, Sign: '+', Value: k.value, words: words[k]}
		if n < 0 {
			l.Sign = '-'
		}
		if n != 0 {
			lines = append(lines, l)
		}
	}
	slices.SortFunc(lines, compareLines)
	return lines
}

func compareLines(a, b Line) int {
	return cmp.Or(strings.Compare(a.Path, b.Path), cmp.Compare(b.Sign, a.Sign), strings.Compare(a.Value, b.Value)) // '-' is the larger sign
}

// flatten yields the plain values inside v, with their paths.
func flatten(path string, v any, yield func(Line)) {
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
		if words := orderedWords(path, v); len(words) > 0 {
			yield(Line{Path: path, Value: shellword.Join(words), words: words})
			return
		}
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
		yield(Line{Path: path, Value: v})
	case float64:
		yield(Line{Path: path, Value: strconv.FormatFloat(v, 'f', -1, 64)})
	default:
		yield(Line{Path: path, Value: fmt.Sprint(v)})
	}
}

// orderedWords returns a list of plain values whose order matters, and nil for any other list.
// It ignores the case of the field's name, so that it also covers the values of charts.
func orderedWords(path string, list []any) (words []string) {
	name := strings.ToLower(path[strings.LastIndexByte(path, '.')+1:])
	if !slices.Contains([]string{"command", "args", "entrypoint", "test", "exec", "cmd", "nameservers", "search"}, name) {
		return nil
	}
	for _, item := range list {
		switch item.(type) {
		case map[string]any, []any:
			return nil
		}
		flatten(path, item, func(l Line) { words = append(words, l.Value) })
	}
	return words
}
