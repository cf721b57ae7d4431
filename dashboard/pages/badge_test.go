package pages

import (
	"testing"

	"shoal/api/stackspec"
)

func TestBadgesOfServicesWithoutTasks(t *testing.T) {
	for want, progress := range map[string]stackspec.Progress{
		"sleeping": {Converged: true, Sleeping: true},
		"stopped":  {Converged: true},
		"failed":   {Failed: true, Sleeping: true},
	} {
		if got := progressBadge(progress).Text; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
