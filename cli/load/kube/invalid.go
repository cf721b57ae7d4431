package kube

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"
	strictjson "sigs.k8s.io/json"
)

// findInvalid refuses the innermost values in raw that cannot be decoded as t. The decoder's
// own errors lack indexes and keys, and may quote a secret.
func (f field) findInvalid(raw json.RawMessage, t reflect.Type) {
	if strictjson.UnmarshalCaseSensitivePreserveInts(raw, reflect.New(t).Interface()) == nil {
		return
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	var (
		entries map[string]json.RawMessage
		items   []json.RawMessage
	)
	before := len(f.object.problems)
	switch {
	case t.Kind() == reflect.Slice && json.Unmarshal(raw, &items) == nil:
		for i, item := range items {
			field{f.object, fmt.Sprintf("%s[%d]", f.path, i)}.findInvalid(item, t.Elem())
		}
	case json.Unmarshal(raw, &entries) != nil:
	case t.Kind() == reflect.Map:
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			f.at(key).findInvalid(entries[key], t.Elem())
		}
	case t.Kind() == reflect.Struct:
		for key, inner := range fieldRules(t) {
			if entries[key] != nil {
				f.at(key).findInvalid(entries[key], inner.Type)
			}
		}
	}
	if len(f.object.problems) == before {
		f.refuse("must be %s", describe(t))
	}
}

func describe(t reflect.Type) string {
	switch kind := t.Kind(); {
	case t == reflect.TypeFor[resource.Quantity]():
		return "a quantity, such as 128Mi, 1G or 250m"
	case t == reflect.TypeFor[[]byte]():
		return "base64: encode it, or use stringData in a Secret"
	case reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()):
		return "a valid " + t.Name()
	case kind == reflect.String:
		return "a string: put it in quotes"
	case kind == reflect.Bool:
		return "true or false"
	case kind == reflect.Slice:
		return "a list"
	case kind == reflect.Struct || kind == reflect.Map:
		return "a mapping"
	}
	return fmt.Sprintf("a %d-bit integer, without quotes", 8*t.Size())
}
