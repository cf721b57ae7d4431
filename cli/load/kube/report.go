package kube

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"shoal/cli/load/problem"
)

// field is a place in an object, such as spec.template.spec.containers[0].
type field struct {
	object *object
	path   string
}

func (o *object) at(path string) field { return field{o, path} }

func (f field) at(key string) field { return field{f.object, strings.TrimPrefix(f.path+"."+key, ".")} }

func (f field) item(key string, i int) field { return f.at(fmt.Sprintf("%s[%d]", key, i)) }

func (f field) refuse(format string, args ...any) {
	f.object.problems = append(f.object.problems, f.message(fmt.Sprintf(format, args...)))
}

func (f field) warn(format string, args ...any) {
	f.object.warnings = append(f.object.warnings, f.object.message(f.path, fmt.Sprintf(format, args...)))
}

// oneOf refuses a value that is neither empty nor allowed.
func oneOf[T ~string](f field, value T, allowed ...T) {
	if value != "" && !slices.Contains(allowed, value) {
		f.refuse("%q is not allowed: use one of %q", value, allowed)
	}
}

func (o *object) message(path, text string) string {
	name := strings.TrimSpace(o.kind + " " + o.meta.Name)
	if strings.ContainsFunc(name, unicode.IsControl) {
		name = strconv.Quote(name)
	}
	parts := []string{o.location, name, path, text}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ": ")
}

// checkKnownFields reports the fields of an object that are not honored. Fields that have no
// effect for the same reason share a warning.
func (t *translator) checkKnownFields(o *object) {
	var notes []string
	ignored := map[string][]string{}
	t.table.Check(o.value, func(path string, r fieldRule) {
		if r.Status == fieldRefused {
			o.at(path).refuse("not supported: %s", r.Note)
			return
		}
		if name := path[strings.LastIndex(path, ".")+1:]; t.Chart && isHarmlessField(name) {
			o.harmless = append(o.harmless, name)
			return
		}
		if ignored[r.Note] == nil {
			notes = append(notes, r.Note)
		}
		ignored[r.Note] = append(ignored[r.Note], path)
	})
	for _, note := range notes {
		o.at(strings.Join(ignored[note], ", ")).warn("no effect: %s", note)
	}
}

func (t *translator) checkFields(o *object) {
	t.checkKnownFields(o)
	for _, path := range o.unknown {
		if t.Chart {
			o.at(path).warn("no effect: unknown field")
		} else {
			o.at(path).refuse("unknown field: check its spelling and indentation")
		}
	}
}

func isHarmlessField(name string) bool {
	return slices.Contains([]string{
		"serviceAccountName", "serviceAccount", "automountServiceAccountToken", "revisionHistoryLimit", "enableServiceLinks", "appProtocol",
	}, name)
}

// noteHarmless reports an object that has no effect. In a chart, whose user cannot remove them, all share one warning.
func (t *translator) noteHarmless(o *object, reason string) {
	if t.Chart {
		o.harmless = append(o.harmless, o.kind)
	} else {
		o.at("").warn("no effect: %s", reason)
	}
}

// Malformed reports whether a file is not valid YAML, as opposed to having objects that are refused.
func (r *Result) Malformed() bool { return r.malformed }

// report stores the warnings, and returns the problems as an error.
func (t *translator) report() error {
	var problems, harmless []string
	for _, o := range t.objects {
		harmless, t.out.malformed = appendNew(harmless, o.harmless...), t.out.malformed || o.malformed
		t.out.Warnings = appendNew(t.out.Warnings, o.warnings...)
		if !o.test {
			problems = appendNew(problems, o.problems...)
		} else if len(o.problems) > 0 {
			t.out.Warnings = append(t.out.Warnings, o.problems[0]+" (skipped, because only tests use it)")
		}
	}
	if len(harmless) > 0 {
		slices.Sort(harmless)
		t.out.Warnings = append(t.out.Warnings, "no effect without Kubernetes, and usually harmless: "+strings.Join(harmless, ", "))
	}
	if len(problems) == 0 && len(t.out.Spec.Services) == 0 {
		return ErrNoWorkloads
	}
	return problem.Join(problems)
}

func appendNew[T comparable](list []T, items ...T) []T {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
