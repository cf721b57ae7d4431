package query

import (
	"testing"

	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

func TestRemovalState(t *testing.T) {
	for want, s := range map[stackspec.RemovalState]*state.Stack{
		"":                           {Phase: stackspec.RollingBack, Waits: "network a is still used"},
		stackspec.RemovalProgressing: {Phase: stackspec.Removing, Message: "an earlier failure"},
		stackspec.RemovalBlocked:     {Phase: stackspec.Removing, Waits: "network a is still used"},
	} {
		if got := removalState(s); got != want {
			t.Errorf("%+v: got %q, want %q", s, got, want)
		}
	}
}
