// Package sensitive knows which fields of specs and containers can hold a password, and returns
// copies without their values. The field decides: a value is never judged by its name or content.
package sensitive

import (
	"reflect"
	"slices"

	"shoal/api/appspec"
)

// The placeholders for a value.
const (
	Hidden = appspec.Hidden
	// Changed stands for a value that differs from the earlier one.
	Changed = Hidden + " (changed)"
	// SinceChanged stands for an earlier value that differs from the current one.
	SinceChanged = "(hidden, since changed)"
)

// Mask returns what replaces a value. field describes its place, such as "variable MODE".
// It is not called for empty values.
type Mask func(field, value string) string

// All is the mask that hides every value.
func All(string, string) string { return Hidden }

// Apply returns a copy of object in which mask has replaced the sensitive values, at any depth.
func Apply[T any](object T, mask Mask) T { return copyWith(object, editor{mask: mask}) }

// Hide returns a copy of object without its sensitive values.
func Hide[T any](object T) T { return Apply(object, All) }

// HideExceptLabels is [Hide] for tools that are configured with labels.
func HideExceptLabels[T any](object T) T {
	return copyWith(object, editor{mask: All, keepsLabels: true})
}

// ComparedWith returns a mask for one use that hides every value, and puts mark where other has
// a different one. Objects that differ therefore still differ once they are masked.
func ComparedWith[T any](other T, mark string) Mask {
	remaining := map[string][]string{}
	Apply(other, func(field, value string) string {
		remaining[field] = append(remaining[field], value)
		return value
	})
	return func(field, value string) string {
		values := remaining[field]
		if len(values) == 0 {
			return Hidden
		}
		remaining[field] = values[1:]
		if values[0] != value {
			return mark
		}
		return Hidden
	}
}

// HideChange hides the values in two versions of an object, and marks those that have changed.
func HideChange[T any](before, after T) (T, T) {
	return Hide(before), Apply(after, ComparedWith(before, Changed))
}

// Values returns the sensitive values of object.
func Values[T any](object T) (values []string) {
	Apply(object, func(_, value string) string {
		values = append(values, value)
		return value
	})
	return values
}

// Placeholder returns the first field of object that has a placeholder instead of a value, or "".
func Placeholder[T any](object T) (found string) {
	Apply(object, func(field, value string) string {
		if found == "" && slices.Contains([]string{Hidden, Changed, SinceChanged}, value) {
			found = field
		}
		return value
	})
	return found
}

// editor changes a copy. It replaces the lists and maps of strings that it edits, which the original shares.
type editor struct {
	mask        Mask
	keepsLabels bool
}

func copyWith[T any](object T, e editor) T {
	e.visit(reflect.ValueOf(&object).Elem())
	return object
}

// visit edits each struct in v, which must be settable, after copying whatever leads to it.
func (e editor) visit(v reflect.Value) {
	if !leadsToStruct(v.Type()) || v.IsZero() {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		e.editSpec(v.Addr().Interface())
		e.editEngineObject(v.Addr().Interface())
		for _, field := range v.Fields() {
			if field.CanSet() {
				e.visit(field)
			}
		}
	case reflect.Pointer:
		v.Set(e.edited(v.Elem()).Addr())
	case reflect.Interface:
		v.Set(e.edited(v.Elem()))
	case reflect.Slice:
		items := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		reflect.Copy(items, v)
		for i := range items.Len() {
			e.visit(items.Index(i))
		}
		v.Set(items)
	case reflect.Map:
		entries := reflect.MakeMapWithSize(v.Type(), v.Len())
		for key, value := range v.Seq2() {
			entries.SetMapIndex(key, e.edited(value))
		}
		v.Set(entries)
	default:
	}
}

func (e editor) edited(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	e.visit(c)
	return c
}

func leadsToStruct(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return leadsToStruct(t.Elem())
	default:
		return t.Kind() == reflect.Struct || t.Kind() == reflect.Interface
	}
}
