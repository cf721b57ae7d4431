package pages

import (
	"slices"
	"testing"
	"time"

	"shoal/api/autoscale"
	"shoal/api/usage"
)

func TestChartSumsTasksAndCountsSlots(t *testing.T) {
	series := func(slot int, seconds ...int64) usage.Series {
		return usage.Series{ServiceID: "web", Slot: slot, Samples: mapped(seconds, func(s int64) usage.Sample {
			return usage.Sample{Time: time.Unix(s, 0), NanoCPUs: 5e8, MemoryBytes: 100}
		})}
	}
	// Slot 1 is replaced in the second interval, and only slot 2 has finished the third.
	got := newChart(usage.History{Series: []usage.Series{series(1, 10, 20), series(1, 20), series(2, 13, 23, 33)}, Missing: []usage.MissingNode{{Name: "h3"}}})
	if want := []point{{10, 1, 200, 2}, {20, 1.5, 300, 2}}; !slices.Equal(got.Points, want) || got.Note != "No samples from 1 node: h3." {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestMarksAreAppliedRecentDecisions(t *testing.T) {
	got := marks([]autoscale.Decision{
		{At: time.Unix(40, 0), Action: autoscale.ActionAdvise, From: 4, To: 8},
		{At: time.Unix(30, 0), Action: autoscale.ActionLimited, From: 4, To: 4},
		{At: time.Unix(20, 0), Action: autoscale.ActionScale, From: 2, To: 4},
		{At: time.Unix(5, 0), Action: autoscale.ActionWake, From: 0, To: 2},
	}, time.Unix(10, 0))
	if want := []mark{{20, "2 → 4"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
