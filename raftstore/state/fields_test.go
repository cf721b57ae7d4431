package state

import (
	"net/netip"
	"reflect"
	"strings"
	"time"

	"shoal/core/taskstate"
	"shoal/internal/jsonfield"
)

// schemaLine describes a field by what determines its encoding.
func schemaLine(k Kind, f jsonfield.Field) string {
	_, options, _ := strings.Cut(f.Tag.Get("json"), ",")
	if k == KindStackRevision && f.Path == "Spec.Services.DependsOn" {
		options = strings.Replace(options, "omitzero", "omitempty", 1) // see TestEmptyDependsOnIsNotStored
	}
	return strings.TrimSpace(strings.Join([]string{string(k), f.Path, shape(f.Type), options}, " "))
}

func shape(t reflect.Type) string {
	if jsonfield.MarshalsItself(t) {
		return t.Name()
	}
	if prefix := map[reflect.Kind]string{reflect.Pointer: "*", reflect.Slice: "[]", reflect.Array: "[]", reflect.Map: "map:"}[t.Kind()]; prefix != "" {
		return prefix + shape(t.Elem())
	}
	return t.Kind().String()
}

// setField makes the field at index non-zero, creating what contains it. A struct
// becomes non-zero only through its own fields.
func setField(v reflect.Value, index []int) {
	for _, sample := range []any{time.Unix(1, 0).UTC(), netip.MustParseAddr("192.0.2.1"), netip.MustParsePrefix("192.0.2.0/24"), "x", true} {
		if s := reflect.ValueOf(sample); s.CanConvert(v.Type()) {
			v.Set(s.Convert(v.Type()))
			return
		}
	}
	switch v.Kind() {
	case reflect.Struct:
		if len(index) > 0 {
			setField(v.Field(index[0]), index[1:])
		}
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		setField(v.Elem(), index)
	case reflect.Slice, reflect.Array:
		if v.Len() == 0 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		setField(v.Index(0), index)
	case reflect.Map:
		elem := reflect.New(v.Type().Elem()).Elem()
		setField(elem, index)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), elem)
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
		if s, ok := reflect.TypeAssert[*taskstate.State](v.Addr()); ok {
			*s = taskstate.Running
		}
	}
}
