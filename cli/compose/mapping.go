package compose

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/cli/option"
)

// mapping reads an extension, which compose-go does not check. Its methods report
// invalid values and return the zero value for them.
type mapping struct {
	c      *converter
	path   path
	values map[string]any // nil if absent or invalid
}

// mapping refuses a value that is not a mapping with only these keys.
func (c *converter) mapping(p path, value any, keys ...string) mapping {
	values, ok := value.(map[string]any)
	if !ok && value != nil {
		c.fail(p, "must be a mapping with the keys %s", strings.Join(keys, ", "))
	}
	for key := range values {
		if !slices.Contains(keys, key) && !strings.HasPrefix(key, "x-") {
			c.fail(p.next(key), "unknown key; use %s", strings.Join(keys, ", "))
		}
	}
	return mapping{c, p, values}
}

func (m mapping) child(key string, keys ...string) mapping {
	return m.c.mapping(m.path.next(key), m.values[key], keys...)
}

// text returns a scalar as text, since interpolation turns numbers into strings.
func (m mapping) text(key string) string {
	switch v := m.values[key].(type) {
	case nil:
	case map[string]any, []any:
		m.c.fail(m.path.next(key), "must be a single value, not a list or mapping")
	case string:
		if v == "" { // usually an unset variable, which must not select the default
			m.c.fail(m.path.next(key), "must not be empty: give a value or remove the key")
		}
		return v
	default:
		return fmt.Sprint(v)
	}
	return ""
}

func parsed[T any](m mapping, key string, parse func(string) (T, error)) (value T) {
	text := m.text(key)
	if text == "" {
		return value
	}
	value, err := parse(text)
	if err != nil {
		m.c.fail(m.path.next(key), "invalid value %q: %v", shorten(text), err)
	}
	return value
}

func (m mapping) choice(key string, words ...string) string {
	return parsed(m, key, func(word string) (string, error) {
		if !slices.Contains(words, word) {
			return "", errors.New("use " + strings.Join(words, " or "))
		}
		return word, nil
	})
}

// interval returns a required, positive duration.
func (m mapping) interval(key string) time.Duration {
	if m.values[key] == nil {
		m.c.fail(m.path, "%s is required, such as %[1]s: 1h", key)
	}
	return parsed(m, key, func(text string) (time.Duration, error) {
		d, err := option.LongDuration(text)
		if err == nil && d == 0 {
			err = errors.New("must be positive")
		}
		return d, err
	})
}

// command returns a list as it is, and runs a string with sh -c.
func (m mapping) command(key string) (args []string) {
	switch v := m.values[key].(type) {
	case nil:
	case string:
		return option.ShellCommand(m.text(key))
	case []any:
		for i, item := range v {
			arg, ok := item.(string)
			if !ok {
				m.c.fail(m.path.next(key).item(i), "must be a string: put it in quotes")
			}
			args = append(args, arg)
		}
	default:
		m.c.fail(m.path.next(key), "must be a string or a list of strings")
	}
	return args
}

func parseCount(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		return 0, errors.New("must be an integer of 0 or more")
	}
	return n, nil
}
