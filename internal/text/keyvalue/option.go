package keyvalue

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Option is a key in flags, labels and compose files, bound to its variable.
type Option struct {
	Name, Help string
	Repeatable bool
	Set        func(text string) error
	Values     func() []string // none if it is not set
}

// Single returns an option with one value. The zero value means that it is not set.
func Single[T comparable](name, help string, p *T, parse func(string) (T, error)) Option {
	o := Option{Name: name, Help: help}
	o.Set = func(text string) (err error) {
		*p, err = parse(text)
		return err
	}
	o.Values = func() []string {
		if *p == *new(T) {
			return nil
		}
		return []string{fmt.Sprint(*p)}
	}
	return o
}

// Apply sets the option that each KEY=VALUE field names.
func Apply(options []Option, fields []string) error {
	names, seen := make([]string, len(options)), map[string]bool{}
	for i, o := range options {
		names[i] = o.Name
	}
	for _, field := range fields {
		name, value := Cut(field)
		i := slices.Index(names, name)
		switch {
		case i < 0:
			return fmt.Errorf("unknown option %.60q: write each value as KEY=VALUE, with one of the keys %s", name, strings.Join(names, ", "))
		case seen[name] && !options[i].Repeatable:
			return fmt.Errorf("%s is given twice: remove one", name)
		}
		seen[name] = true
		if err := options[i].Set(strings.TrimSpace(value)); err != nil {
			return fmt.Errorf("invalid %s %.60q: %w", name, value, err)
		}
	}
	return nil
}

// ParseDuration is time.ParseDuration with an error that says what to write.
func ParseDuration(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, errors.New("use a duration with a unit, such as 30s")
	}
	return d, nil
}

// Verbatim refuses "", which is usually an unset variable and must not switch off a password.
func Verbatim[T ~string](text string) (T, error) {
	if text == "" {
		return "", errors.New("must not be empty")
	}
	return T(text), nil
}
