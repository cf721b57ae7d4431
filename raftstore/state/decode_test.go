package state

import (
	"encoding/json"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"shoal/core/taskstate"
)

// Released managers decode with encoding/json, and replicas must not differ.
func TestDecodeObjectAgreesWithEncodingJSON(t *testing.T) {
	for _, k := range kinds {
		for depth := range 16 { // each depth leaves other fields null or empty
			object := k.newObject()
			populate(reflect.ValueOf(object).Elem(), depth)
			text, err := json.Marshal(object)
			if err != nil {
				t.Fatalf("%s: %v", k.name, err)
			}
			want, got := k.newObject(), k.newObject()
			if err := json.Unmarshal(text, want); err != nil {
				t.Fatalf("%s: %v", k.name, err)
			}
			if err := decodeObject(text, got); err != nil {
				t.Fatalf("%s: %v", k.name, err)
			}
			if !reflect.DeepEqual(want, got) {
				t.Errorf("%s is decoded differently from %s", k.name, text)
			}
		}
	}
}

// populate sets every exported field of v down to a depth.
func populate(v reflect.Value, depth int) {
	samples := []any{
		time.Unix(1_800_000_000, 123).UTC(), taskstate.Running, json.RawMessage(`{"a":"<"}`),
		netip.MustParseAddr("fd00::1"), netip.MustParsePrefix("10.0.0.1/24"),
	}
	if depth == 0 || !v.CanSet() {
		return
	}
	for _, sample := range samples {
		if reflect.TypeOf(sample) == v.Type() {
			v.Set(reflect.ValueOf(sample))
			return
		}
	}
	switch v.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			populate(field, depth-1)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		populate(v.Elem(), depth-1)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 0, 1))
		if depth > 1 {
			v.SetLen(1)
			populate(v.Index(0), depth-1)
		}
	case reflect.Array:
		populate(v.Index(0), depth)
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		populate(key, depth)
		populate(value, depth-1)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.String:
		v.SetString("<ü\u2028\xff\x00\"\\")
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1.5).Convert(v.Type()))
	}
}

func TestRevisionKeyIsPadded(t *testing.T) {
	for _, n := range []uint64{0, 7, 999_999_999_999, 1_000_000_000_000, math.MaxUint64} {
		if got, want := RevisionKey("web", n), fmt.Sprintf("web/%012d", n); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
