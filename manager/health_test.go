package manager

import (
	"strings"
	"testing"
)

func TestNoLeaderRemedy(t *testing.T) {
	for _, tt := range []struct {
		voters, reachable int
		want              string
	}{
		{0, 0, "management port"},
		{3, 1, "shoal recover"},
		{2, 1, "shoal recover"},
		{3, 2, "leader election"},
	} {
		if got := noLeaderRemedy(tt.voters, tt.reachable); !strings.Contains(got, tt.want) {
			t.Errorf("%d of %d reachable: got %q, want %q", tt.reachable, tt.voters, got, tt.want)
		}
	}
}
