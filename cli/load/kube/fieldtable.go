package kube

import (
	_ "embed"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"
)

//go:embed fields.txt
var fieldsText string

// fieldStatus is what the translator does with a field.
type fieldStatus string

// The statuses.
const (
	fieldHonored fieldStatus = "honored"
	fieldPartial fieldStatus = "partly honored"
	fieldIgnored fieldStatus = "ignored"
	fieldRefused fieldStatus = "refused"
)

// fieldRule is the status of one field.
type fieldRule struct {
	Status fieldStatus
	Note   string
	Except string // the values that match what shoal does, separated by commas
}

func (r fieldRule) translated() bool { return r.Status == fieldHonored || r.Status == fieldPartial }

// fieldTable holds the rules by TYPE.FIELD. The type * stands for every type.
type fieldTable map[string]fieldRule

// newFieldTable returns the table.
func newFieldTable() fieldTable {
	t := fieldTable{}
	for line := range strings.Lines(fieldsText) {
		columns := strings.Split(strings.TrimSpace(line), " | ")
		if len(columns) != 4 || strings.HasPrefix(line, "#") {
			continue
		}
		for field := range strings.FieldsSeq(columns[2]) {
			name, except, _ := strings.Cut(field, "=")
			t[columns[0]+"."+name] = fieldRule{fieldStatus(columns[1]), columns[3], except}
		}
	}
	return t
}

func (t fieldTable) rule(owner reflect.Type, field string) fieldRule {
	for _, name := range []string{owner.Name(), "*"} {
		if r, ok := t[name+"."+field]; ok {
			return r
		}
	}
	return fieldRule{Status: fieldHonored}
}

// Check calls report with the path of each field of object that is set and not honored.
func (t fieldTable) Check(object any, report func(path string, r fieldRule)) {
	t.check(reflect.ValueOf(object), "", report)
}

func (t fieldTable) check(v reflect.Value, path string, report func(string, fieldRule)) {
	switch v = reflect.Indirect(v); {
	case !v.IsValid() || structOf(v.Type()) == nil:
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			t.check(v.Index(i), fmt.Sprintf("%s[%d]", path, i), report)
		}
	default:
		for name, f := range fieldRules(v.Type()) {
			value, below := v.FieldByIndex(f.Index), strings.TrimPrefix(path+"."+name, ".")
			switch r := t.rule(v.Type(), name); {
			case r.translated():
				t.check(value, below, report)
			case !isSet(value, r.Except):
			case reflect.Indirect(value).IsZero(): // installed charts may have it, so it is never refused
				report(below, fieldRule{Status: fieldIgnored, Note: r.Note})
			default:
				report(below, r)
			}
		}
	}
}

func isSet(v reflect.Value, except string) bool {
	optionalNumber := v.Kind() == reflect.Pointer && v.Elem().CanInt() // 0 differs from its default
	switch v = reflect.Indirect(v); {
	case !v.IsValid() || v.IsZero() && !optionalNumber:
		return false
	case v.Kind() == reflect.Slice || v.Kind() == reflect.Map:
		return v.Len() > 0
	}
	return except == "" || !slices.Contains(strings.Split(except, ","), fmt.Sprint(v.Interface()))
}

// fieldRules yields the fields of a struct by their JSON keys, including inlined ones.
func fieldRules(t reflect.Type) iter.Seq2[string, reflect.StructField] {
	return func(yield func(string, reflect.StructField) bool) {
		for f := range t.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name != "" && !yield(name, f) {
				return
			}
			if name != "" || !f.Anonymous || f.Type.Kind() != reflect.Struct {
				continue
			}
			for name, inner := range fieldRules(f.Type) {
				if inner.Index = append(f.Index[:1:1], inner.Index...); !yield(name, inner) {
					return
				}
			}
		}
	}
}

// structOf returns the struct that t is or holds, or nil if there is none with JSON fields.
func structOf(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	for range fieldRules(t) {
		return t
	}
	return nil
}
