package jsonfield

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// Equal reports whether two values are the same in JSON. Nulls, empty objects and
// empty lists count as absent.
func Equal(a, b any) bool {
	x, errA := json.Marshal(a)
	y, errB := json.Marshal(b)
	if errA != nil || errB != nil {
		return false
	}
	if bytes.Equal(x, y) {
		return true
	}
	if reflect.TypeOf(a) == reflect.TypeOf(b) && !hasEmpty(x) && !hasEmpty(y) {
		return false // decoding is expensive, and would remove nothing
	}
	return bytes.Equal(withoutEmpty(x), withoutEmpty(y))
}

// hasEmpty reports whether there may be something empty in some JSON: whatever is
// empty has one of these within.
func hasEmpty(text []byte) bool {
	return bytes.Contains(text, []byte("{}")) || bytes.Contains(text, []byte("[]")) || bytes.Contains(text, []byte("null"))
}

// withoutEmpty is JSON without empty objects, lists and nulls.
func withoutEmpty(text []byte) []byte {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var v any
	if d.Decode(&v) != nil {
		return text
	}
	out, err := json.Marshal(prune(v))
	if err != nil {
		return text
	}
	return out
}

// prune drops what is empty from objects; lists keep their length.
func prune(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for k, inner := range v {
			if inner = prune(inner); inner == nil {
				delete(v, k)
			} else {
				v[k] = inner
			}
		}
		if len(v) == 0 {
			return nil
		}
	case []any:
		for i := range v {
			v[i] = prune(v[i])
		}
		if len(v) == 0 {
			return nil
		}
	}
	return v
}
