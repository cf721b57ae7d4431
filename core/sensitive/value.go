package sensitive

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"shoal/api/autoscale"
	"shoal/api/ingress"
	"shoal/internal/text/lazyregexp"
)

var (
	programName = lazyregexp.New(`^[\w./+][\w./+-]*$`)
	// urlOrigin matches a scheme, a host and a port, but no credentials.
	urlOrigin = lazyregexp.New(`^\w+://[^/?#@]*(/|$)`)
)

func (e editor) text(field, value string) string {
	if value == "" {
		return ""
	}
	return e.mask(field, value)
}

func (e editor) content(field string, data []byte) []byte {
	if len(data) == 0 {
		return data
	}
	return []byte(e.mask(field, string(data)))
}

func (e editor) words(field string, words []string) []string {
	return edited(words, func(word string) string { return e.text(field, word) })
}

// command leaves the name of the program.
func (e editor) command(field string, words []string) []string {
	if len(words) == 0 || !programName.MatchString(words[0]) {
		return e.words(field, words)
	}
	return slices.Concat(words[:1], e.words(field, words[1:]))
}

func (e editor) healthCheck(test []string) []string {
	const field = "health check"
	switch {
	case len(test) == 0:
		return test
	case test[0] == "CMD":
		return slices.Concat(test[:1], e.command(field, test[1:]))
	case test[0] == "CMD-SHELL", test[0] == "NONE":
		return slices.Concat(test[:1], e.words(field, test[1:]))
	}
	return e.words(field, test)
}

func (e editor) variables(env []string) []string {
	return edited(env, func(pair string) string {
		name, value, hasValue := strings.Cut(pair, "=")
		if !hasValue {
			return pair
		}
		return name + "=" + e.text("variable "+name, value)
	})
}

// url leaves the origin. The path of a webhook is often its password.
func (e editor) url(field, url string) string {
	origin := urlOrigin.FindString(url)
	return origin + e.text(field, url[len(origin):])
}

// query leaves the path.
func (e editor) query(field, target string) string {
	path, query, hasQuery := strings.Cut(target, "?")
	if !hasQuery {
		return target
	}
	return path + "?" + e.text(field, query)
}

func (e editor) entries(kind string, m map[string]string) map[string]string {
	return editedMap(m, func(key, value string) string { return e.text(kind+" "+key, value) })
}

// options leaves those of Docker's own network drivers.
func (e editor) options(m map[string]string) map[string]string {
	return editedMap(m, func(key, value string) string {
		if key == "encrypted" || strings.HasPrefix(key, "com.docker.network.") {
			return value
		}
		return e.text("option "+key, value)
	})
}

func (e editor) labels(m map[string]string) map[string]string { return editedMap(m, e.label) }

// label leaves those whose meaning Docker or shoal defines, unless it includes a sensitive field.
func (e editor) label(key, value string) string {
	field := "label " + key
	isOwn := hasAnyPrefix(key, "shoal.", "com.docker.stack.", "com.docker.swarm.", "com.docker.compose.")
	hasCommand := key == "shoal.task.redact" || key == "shoal.quiesce"
	switch {
	case key == ingress.Label || strings.HasPrefix(key, ingress.Label+"."):
		return setting(e, field, value, ingress.Parse)
	case key == autoscale.Label:
		return setting(e, field, value, autoscale.Parse)
	case hasCommand:
		return e.text(field, value)
	case isOwn, e.keepsLabels:
		return value
	}
	return e.text(field, value)
}

// setting edits a label that is the text form of a spec.
func setting[T fmt.Stringer](e editor, field, text string, parse func(string) (T, error)) string {
	parsed, err := parse(text)
	if err != nil {
		return e.text(field, text)
	}
	shown := copyWith(parsed, e)
	if reflect.DeepEqual(shown, parsed) {
		return text
	}
	return shown.String()
}

func hasAnyPrefix(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}

func edited[T any](list []T, edit func(T) T) []T {
	list = slices.Clone(list)
	for i, item := range list {
		list[i] = edit(item)
	}
	return list
}

// editedMap goes by the order of the keys, because ComparedWith pairs values in the order in which it gets them.
func editedMap(m map[string]string, edit func(key, value string) string) map[string]string {
	m = maps.Clone(m)
	for _, key := range slices.Sorted(maps.Keys(m)) {
		m[key] = edit(key, m[key])
	}
	return m
}
