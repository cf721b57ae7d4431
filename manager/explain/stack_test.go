package explain

import (
	"testing"

	"shoal/api/stackspec"
)

func TestTaskSummary(t *testing.T) {
	for want, progress := range map[string]stackspec.Progress{
		"idle":           {Converged: true, Desired: 1},
		"sleeping":       {Converged: true, Sleeping: true},
		"0 of 0 running": {Converged: true},
		"0 of 1 running": {Failed: true, Desired: 1},
		"2 of 2 running": {Converged: true, Running: 2, Desired: 2},
	} {
		if got := taskSummary(progress); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
