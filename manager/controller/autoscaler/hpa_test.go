package autoscaler

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"shoal/api/autoscale"
)

func TestReplicasForUsage(t *testing.T) {
	text, err := os.ReadFile("testdata/hpa.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var current, percent int
		var u taskUsage
		if strings.HasPrefix(line, "#") {
			continue
		}
		if _, err := fmt.Sscan(line, &current, &u.ready, &u.starting, &u.missing, &percent); err != nil {
			t.Fatal(err)
		}
		for _, vector := range strings.Fields(line)[5:] {
			var used, want int
			if _, err := fmt.Sscanf(vector, "%d:%d", &used, &want); err != nil {
				t.Fatal(err)
			}
			u.total = int64(used*u.ready) * 1e7
			if got := replicasForUsage(current, u, resourceTarget{autoscale.Target{Percent: percent}, 1e9}, tolerance{0.1, 0.1}); got != want {
				t.Errorf("%d replicas, %+v, target %d%%: got %d, want %d", current, u, percent, got, want)
			}
		}
	}
}

func TestOtherTargets(t *testing.T) {
	usual, absolute := tolerance{0.1, 0.1}, resourceTarget{Value: 100}
	for name, c := range map[string]struct{ got, want int }{
		"an absolute target":                {replicasForUsage(2, taskUsage{total: 500, ready: 2}, absolute, usual), 5},
		"a missing task is at the target":   {replicasForUsage(5, taskUsage{total: 40, ready: 4, missing: 1}, absolute, usual), 2},
		"a total":                           {replicasForTotal(2, 950, 100, usual), 10},
		"a total within the tolerance":      {replicasForTotal(10, 1090, 100, usual), 10},
		"a tolerance for one direction":     {replicasForTotal(10, 1090, 100, tolerance{down: 0.1}), 11},
		"a total at zero":                   {replicasForTotal(0, 1, 100, usual), 1},
		"a huge total":                      {replicasForTotal(1, 1e300, 1e-300, usual), math.MaxInt32},
		"a value scales the running tasks":  {replicasForValue(6, 4, 2, usual), 8},
		"a value within the tolerance":      {replicasForValue(6, 4, 1.05, usual), 6},
		"a value at zero ignores tolerance": {replicasForValue(0, 0, 1.05, usual), 2},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %d, want %d", name, c.got, c.want)
		}
	}
}

func TestRateLimit(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		policy                   string
		current, direction, want int
		changes                  []change
	}{
		{"", 2, +1, 6, nil},
		{"", 10, +1, 20, nil},
		{"", 10, -1, 0, nil},
		{"", 6, +1, 6, []change{{now.Add(-14 * time.Second), +4}}},
		{"", 6, +1, 12, []change{{now.Add(-15 * time.Second), +4}}},
		{"up-percent=10", 11, +1, 13, nil},
		{"up-percent=10", 0, +1, 1, nil},
		{"up-percent=50,up-replicas=2,up-select=min", 10, +1, 12, nil},
		{"up-select=disabled", 10, +1, 10, nil},
		{"down-replicas=1,down-every=1m", 6, -1, 5, []change{{now.Add(-20 * time.Second), +4}}},
		{"", 2, +1, 20, []change{{now.Add(-time.Second), -8}}},
		{"down-percent=10", 72, -1, 64, nil},
		{"down-percent=10,down-replicas=4", 30, -1, 26, nil},
		{"down-replicas=3,down-every=30m", 8, -1, 7, []change{{now.Add(-29 * time.Minute), -2}}},
	} {
		p, err := autoscale.Parse("max=100," + c.policy)
		if err != nil {
			t.Fatal(err)
		}
		b := map[int]autoscale.Behavior{+1: p.WithDefaults().Up, -1: p.WithDefaults().Down}[c.direction]
		if got := rateLimit(c.current, c.direction, b, c.changes, now); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

// Dropping recommendations never changes the outcome.
func TestWindowEqualsFullHistory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		up, down := rapid.IntRange(0, 20).Draw(t, "up"), rapid.IntRange(0, 20).Draw(t, "down")
		w := window{up: time.Duration(up) * time.Second, down: time.Duration(down) * time.Second}
		all, current := rapid.SliceOf(rapid.IntRange(0, 9)).Draw(t, "recommendations"), 5
		for i, n := range all {
			now := time.Unix(int64(i), 0)
			w.add(n, now)
			last := func(seconds int) []int { return all[max(0, i+1-max(seconds, 1)) : i+1] }
			want := min(max(current, slices.Min(last(up))), slices.Max(last(down)))
			if current = w.stabilize(current, n, now); current != want || len(w.steps) > 10 {
				t.Fatalf("step %d: got %d, want %d, from %v", i, current, want, w.steps)
			}
		}
	})
}
