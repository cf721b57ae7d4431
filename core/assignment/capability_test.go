package assignment

import (
	"slices"
	"testing"
)

func TestLevelTagRequiresACapability(t *testing.T) {
	type hook struct {
		Timeout int `level:"2"`
	}
	type run struct {
		Old   int
		Hooks []hook
	}
	for value, want := range map[*run][]string{
		nil:                         nil,
		{Old: 1, Hooks: []hook{{}}}: nil,
		{Hooks: []hook{{}, {1}}}:    {"Run.Hooks.Timeout"},
	} {
		if got := setPaths(gatedFields[run](), value); !slices.Equal(got, want) {
			t.Errorf("%+v requires %v, want %v", value, got, want)
		}
	}
}
