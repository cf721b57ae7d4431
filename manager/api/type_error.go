package api

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
)

// nameInnermostStruct makes a type error from decoding into v name the struct that has the field,
// as Docker Engine's does. encoding/json names the outermost one.
func nameInnermostStruct(err error, v any) {
	mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok || mismatch.Field == "" {
		return
	}
	t := reflect.TypeOf(v)
	for name := range strings.SplitSeq(mismatch.Field, ".") {
		for t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		switch t.Kind() {
		case reflect.Struct:
			mismatch.Struct = t.Name()
			t = fieldsOf(t)[strings.ToLower(name)]
		case reflect.Slice, reflect.Map:
			t = t.Elem()
		default:
			return
		}
		if t == nil {
			return
		}
	}
}
