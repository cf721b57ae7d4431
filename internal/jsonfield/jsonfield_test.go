package jsonfield

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

type leaf struct {
	Empty []int `json:"empty,omitempty"`
	Zero  []int `json:",omitzero"`
}

type root struct {
	leaf
	Pointer *leaf
	Slice   []*leaf
	Map     map[string]leaf
	Time    time.Time
	Skipped int `json:"-"`
	private int
}

func TestIsSet(t *testing.T) {
	set := leaf{Empty: []int{0}}
	for want, value := range map[string]*root{
		"":                      {Skipped: 1, private: 1},
		"leaf empty":            {leaf: set},
		"Pointer Pointer.empty": {Pointer: &set},
		"Pointer Pointer.Zero":  {Pointer: &leaf{Empty: []int{}, Zero: []int{}}},
		"Slice Slice.empty":     {Slice: []*leaf{nil, {}, &set}},
		"Map Map.empty":         {Map: map[string]leaf{"a": {}, "b": set}},
		"Time":                  {Time: time.Unix(1, 0)},
	} {
		var paths []string
		for _, f := range List(reflect.TypeFor[root]()) {
			if f.IsSet(value) {
				paths = append(paths, f.Path)
			}
		}
		if got := strings.Join(paths, " "); got != want {
			t.Errorf("set fields = %q, want %q", got, want)
		}
	}
}
