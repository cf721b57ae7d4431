// Package taskenv resolves the variables of a container by the rules of Kubernetes, and
// hides those that come from secrets in the engine's description of the container.
package taskenv

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/docker/docker/api/types/container"

	"shoal/api/runspec"
	"shoal/internal/apierr"
)

// maxString is the longest argument or NAME=VALUE that Linux passes to a program.
const maxString = 128<<10 - 1

// Value is the value of a variable.
type Value struct {
	Text   string
	Secret bool // it contains a secret, so errors must not quote it
}

// Env is the environment of a container, without the variables of its image.
type Env struct {
	names  []string // in the order of their first definitions
	values map[string]Value
	unset  []string // names without a value, which remove a variable of the image
}

// Resolve evaluates vars in order, after the NAME=VALUE entries of base. It calls lookup
// for each variable that refers to a secret, a config or a field.
func Resolve(base []string, vars []runspec.EnvVar, lookup func(runspec.EnvVar) (Value, error)) (*Env, error) {
	e := &Env{values: map[string]Value{}}
	for _, entry := range base {
		if name, text, ok := strings.Cut(entry, "="); ok {
			e.set(name, Value{Text: text})
		} else {
			e.unset = append(e.unset, name)
		}
	}
	for _, v := range vars {
		value, _ := e.expand(v.Value)
		var err error
		if v.Secret != "" || v.Config != "" || v.Field != "" || v.Capacity != nil {
			value, err = lookup(v)
		}
		if err == nil {
			err = check(v.Name + "=" + value.Text)
		}
		if err != nil {
			return nil, fmt.Errorf("variable %s: %w", v.Name, err)
		}
		e.set(v.Name, value)
	}
	return e, nil
}

func (e *Env) set(name string, value Value) {
	if _, ok := e.values[name]; !ok {
		e.names = append(e.names, name)
	}
	e.values[name] = value
	e.unset = slices.DeleteFunc(e.unset, func(n string) bool { return n == name })
}

func check(text string) error {
	switch {
	case len(text) > maxString:
		return apierr.Invalid("the value exceeds the kernel's limit of 128 KiB; pass it as a file")
	case strings.ContainsRune(text, 0):
		return apierr.Invalid("the value contains a NUL byte; pass it as a file")
	case !utf8.ValidString(text):
		return apierr.Invalid("the value is not valid UTF-8, which the engine requires; pass it as a file")
	}
	return nil
}

// expand replaces $(NAME) and $$ in one pass. It also returns the names that it found
// undefined or empty.
func (e *Env) expand(text string) (result Value, missing []string) {
	var out strings.Builder
	for out.Len() <= maxString { // references can double the length with each variable
		before, rest, found := strings.Cut(text, "$")
		out.WriteString(before)
		if !found {
			break
		}
		name, after, closed := strings.Cut(rest, ")")
		if !closed || !strings.HasPrefix(name, "(") {
			out.WriteByte('$')
			text = strings.TrimPrefix(rest, "$")
			continue
		}
		value, defined := e.values[name[1:]]
		if value.Text == "" {
			missing = append(missing, name[1:])
		}
		if !defined {
			value.Text = "$" + name + ")"
		}
		out.WriteString(value.Text)
		text, result.Secret = after, result.Secret || value.Secret
	}
	result.Text = out.String()
	return result, missing
}

// Subpath expands the references in a subpath.
func (e *Env) Subpath(text string) (string, error) {
	value, missing := e.expand(text)
	switch {
	case len(missing) > 0:
		return "", apierr.Invalid("subpath %q: variable %s is not set or is empty", text, missing[0])
	case value.Secret:
		return "", apierr.Invalid("subpath %q refers to a secret, which would be visible as a file name", text)
	case !filepath.IsLocal(value.Text) || slices.Contains(strings.Split(value.Text, "/"), ".."):
		return "", apierr.Invalid("subpath %q expands to %q; it must be a relative path without ..", text, value.Text)
	}
	return value.Text, nil
}

// Apply sets the variables of a container and, with expandArgs, expands its command.
// hasEntrypoint reports whether the image has one.
func (e *Env) Apply(config *container.Config, expandArgs, hasEntrypoint bool) error {
	var r redaction
	config.Env = slices.Clone(e.unset)
	for _, name := range e.names {
		config.Env = append(config.Env, name+"="+e.values[name].Text)
		if e.values[name].Secret {
			r.Env = append(r.Env, name)
		}
	}
	if expandArgs {
		words := slices.Concat(config.Entrypoint, config.Cmd)
		for i, word := range words {
			value, _ := e.expand(word)
			if err := check(value.Text); err != nil {
				return fmt.Errorf("word %d of the command: %w", i+1, err)
			}
			if value.Secret && i == 0 && (len(config.Entrypoint) > 0 || !hasEntrypoint) {
				return apierr.Invalid("the program name %q refers to a secret, which the engine's errors would reveal", word)
			}
			if words[i] = value.Text; value.Secret {
				r.Entrypoint, r.Cmd = config.Entrypoint, config.Cmd
			}
		}
		// An empty list that is not nil would clear the image's entrypoint.
		n := len(config.Entrypoint)
		config.Entrypoint, config.Cmd = append([]string(nil), words[:n]...), append([]string(nil), words[n:]...)
	}
	return r.label(config)
}
