// Package jsonfield lists the fields that a type serializes to JSON, at any depth,
// and tests whether a value sets one of them. Callers list a type once and keep the
// fields whose struct tags they care about.
package jsonfield

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// Field is a struct field as reached from a root type.
type Field struct {
	// Path is the JSON keys from the root, joined by dots. An embedded struct has
	// no key, so it ends in its Go name, which the paths of its fields omit.
	Path     string
	Embedded bool
	Type     reflect.Type
	Tag      reflect.StructTag
	// Index has the field number in each struct along the path. Pointers, slices,
	// arrays and maps between the structs take no entry.
	Index []int

	omitEmpty bool
}

// List returns the fields of root in serialization order, parents first. It does not
// look inside interfaces or types that marshal themselves. It panics on a recursive
// type, which has no finite list.
func List(root reflect.Type) []Field { return list(root, "", nil, nil) }

func list(t reflect.Type, prefix string, index []int, parents []reflect.Type) (fields []Field) {
	if t = structOf(t); t == nil {
		return nil
	}
	if slices.Contains(parents, t) {
		panic("jsonfield: recursive type " + t.String())
	}
	for i := range t.NumField() {
		sf := t.Field(i)
		tag := sf.Tag.Get("json")
		key, options, _ := strings.Cut(tag, ",")
		embedded := sf.Anonymous && key == "" && isStruct(sf.Type)
		if tag == "-" || !sf.IsExported() && !embedded {
			continue
		}
		f := Field{
			Path: prefix + cmp.Or(key, sf.Name), Embedded: embedded, Type: sf.Type, Tag: sf.Tag,
			Index: append(slices.Clip(index), i), omitEmpty: strings.Contains(options, "omitempty"),
		}
		below := f.Path + "."
		if embedded {
			below = prefix
		}
		fields = append(append(fields, f), list(sf.Type, below, f.Index, append(parents, t))...)
	}
	return fields
}

func isStruct(t reflect.Type) bool {
	return t.Kind() == reflect.Struct || t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct
}

// structOf returns the struct type that t is or holds, or nil.
func structOf(t reflect.Type) reflect.Type {
	if MarshalsItself(t) {
		return nil
	}
	switch t.Kind() {
	case reflect.Struct:
		return t
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return structOf(t.Elem())
	default:
		return nil
	}
}

// MarshalsItself reports whether t has a custom JSON or text encoding.
func MarshalsItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Marshaler]()) || p.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// IsSet reports whether the field is non-zero anywhere in root, which is a value of
// the listed type or a pointer to one. An empty slice or map that JSON omits is not set.
func (f *Field) IsSet(root any) bool { return f.isSet(reflect.ValueOf(root), f.Index) }

func (f *Field) isSet(v reflect.Value, index []int) bool {
	if len(index) == 0 {
		if f.omitEmpty && (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) {
			return v.Len() > 0
		}
		return !v.IsZero()
	}
	switch v.Kind() {
	case reflect.Struct:
		return f.isSet(v.Field(index[0]), index[1:])
	case reflect.Pointer:
		return !v.IsNil() && f.isSet(v.Elem(), index)
	case reflect.Map:
		for it := v.MapRange(); it.Next(); {
			if f.isSet(it.Value(), index) {
				return true
			}
		}
	default:
		for i := range v.Len() {
			if f.isSet(v.Index(i), index) {
				return true
			}
		}
	}
	return false
}
