package apierr

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/containerd/errdefs"
)

func TestListHasACauseForEachProblem(t *testing.T) {
	var l List
	size, class := At("Run", At("Size", RPCInvalid("too small"))), At("Class", Invalid("unknown"))
	l.Add("volume", "db", nil, errors.Join(size, class), fmt.Errorf("both %w and %w", class, size))
	want := []Cause{
		{"volume", "db", "Run.Size", "too small"},
		{"volume", "db", "Class", "unknown"},
		{"volume", "db", "Class", "both unknown and too small"},
	}
	if got := Causes(l.Err()); !slices.Equal(got, want) || !errdefs.IsInvalidArgument(l.Err()) {
		t.Errorf("got %#v, want an invalid argument with %#v", got, want)
	}
	if got := Causes(Reword(l.Err(), "masked")); got != nil {
		t.Errorf("a reworded error still shows %v", got)
	}
}
