package chart

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"text/template"

	"shoal/cli/load/kube"
)

// existing answers lookups with the secrets and configs of the cluster that are called NAME.KEY.
type existing struct {
	cluster func() (*kube.Cluster, error)
	err     error

	hideSecrets bool
	comparing   bool            // random strings are constant, so the output must not be used
	placeholder string          // replaces the values of Secrets, if set
	found       map[string]bool // the Secrets that were returned
	read        bool            // a template has printed a value of a Secret
	warning     string
}

// unreadable is the value of a secret, which managers never reveal. It is true in a condition.
// Functions on strings fail on it and printing calls it, so it cannot become a password unnoticed.
type unreadable func()

func (u unreadable) String() string { u(); return "" }

// MarshalText covers toYaml, toJson and toToml.
func (u unreadable) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

func (e *existing) lookup(kind, namespace, name string) values {
	if e == nil || kind == "Secret" && e.hideSecrets {
		return values{}
	}
	cluster, err := e.cluster()
	if err != nil {
		e.err = fmt.Errorf("look up %s %s: %w", kind, name, err)
		return values{}
	}
	names, data := cluster.Configs, values{}
	if kind == "Secret" {
		names = cluster.Secrets
	}
	for _, full := range names {
		switch key, ok := strings.CutPrefix(full, name+"."); {
		case ok && kind == "Secret" && e.placeholder != "":
			e.found[name], data[key] = true, e.placeholder
		case ok && kind == "Secret":
			e.found[name], data[key] = true, unreadable(func() { e.read = true })
		case ok:
			data[key] = string(cluster.ConfigData[full])
		}
	}
	if len(data) == 0 {
		return values{}
	}
	return apiObject(kind, namespace, name, data)
}

// addFuncs replaces the functions that would inspect an unreadable value without printing it,
// and those that would make two outputs differ by chance.
func (e *existing) addFuncs(funcs template.FuncMap) {
	asString := func(v any) any {
		if _, ok := v.(unreadable); ok {
			return ""
		}
		return v
	}
	kindOf := func(v any) string { return reflect.ValueOf(asString(v)).Kind().String() }
	typeOf := func(v any) string { return fmt.Sprintf("%T", asString(v)) }
	funcs["kindOf"], funcs["kindIs"] = kindOf, func(want string, v any) bool { return kindOf(v) == want }
	funcs["typeOf"], funcs["typeIs"] = typeOf, func(want string, v any) bool { return typeOf(v) == want }
	funcs["deepEqual"] = func(a, b any) bool {
		if len(e.found) > 0 {
			_, _ = json.Marshal([]any{a, b}) // reads the values at any depth
		}
		return reflect.DeepEqual(a, b)
	}
	if !e.comparing {
		return
	}
	for _, name := range []string{"randAlpha", "randAlphaNum", "randAscii", "randNumeric", "randBytes"} {
		funcs[name] = func(length int) string { return strings.Repeat("1", length) }
	}
	funcs["uuidv4"] = func() string { return "11111111-1111-4111-8111-111111111111" }
	funcs["shuffle"] = func(text string) string { return text }
}

// executeWithCluster runs the templates with the cluster's objects. If the chart reads the values of
// secrets, it runs them again with placeholders, and without the secrets if those reach the output.
func (r *renderer) executeWithCluster(ctx context.Context, l *lookups) error {
	if r.Cluster == nil {
		return r.execute(ctx, l)
	}
	e := &existing{cluster: r.Cluster, found: map[string]bool{}}
	l.existing = e
	first := r.execute(ctx, l)
	if e.err != nil || len(e.found) == 0 || first == nil && !e.read {
		return cmp.Or(e.err, first)
	}
	discarded := r.discardsSecrets(ctx, l)
	limit := fmt.Sprintf("lookup can list the keys of the existing Secret %s, but cannot read their values",
		strings.Join(slices.Sorted(maps.Keys(e.found)), " and "))
	if discarded {
		e.warning = limit + "; the templates saw placeholders, which are not in their output, and workloads get the real values"
		return r.execute(ctx, l)
	}
	e.hideSecrets = true
	if err := r.execute(ctx, l); err != nil {
		return errors.Join(first, fmt.Errorf("%s; if the chart needs them, pass them as values. Without that Secret: %w", limit, err))
	}
	e.warning = limit + ", so the chart was rendered as if lookup had not found it, and may use a default or generated value instead: " +
		"create the keys that the Secret lacks, or pass the real ones as values"
	return nil
}

// discardsSecrets reports whether the output is the same for two different values of the existing
// secrets. Comparing also finds a value that was hashed or shortened, which a search would miss.
func (r *renderer) discardsSecrets(ctx context.Context, l *lookups) bool {
	l.existing.comparing = true
	defer func() { l.existing.comparing = false }()
	var outputs []string
	for _, placeholder := range []string{strings.Repeat("a", 32), strings.Repeat("B2", 32)} {
		l.existing.placeholder = base64.StdEncoding.EncodeToString([]byte(placeholder))
		if err := r.execute(ctx, l); err != nil {
			return false
		}
		outputs = append(outputs, r.out.Content.Manifest+r.out.Content.Notes)
	}
	return outputs[0] == outputs[1]
}

// warnOfLookups reports the lookups that may differ from what the workloads get.
func (r *renderer) warnOfLookups(l *lookups) {
	e := l.existing
	if e == nil {
		return
	}
	if e.warning != "" {
		r.warn("%s", e.warning)
	}
	if len(l.storedSecrets) == 0 {
		return
	}
	rendered := kube.Data("Secret", kube.File{Text: r.out.Content.Manifest})
	e.hideSecrets = false
	for _, name := range slices.Sorted(maps.Keys(l.storedSecrets)) {
		if rendered[name] == nil && len(e.lookup("Secret", r.Release, name)) > 0 {
			r.warn("lookup returned the Secret %s of an earlier revision, but workloads get the cluster's secrets %[1]s.KEY: "+
				"if they differ and the chart copies them, pass the new ones as values", name)
		}
	}
}
