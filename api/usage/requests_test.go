package usage

import (
	"reflect"
	"testing"
	"time"
)

func observed(n int, latency time.Duration) (c Counts) {
	for i := range n {
		c.Observe(latency, i == 0)
	}
	return c
}

func TestLatency(t *testing.T) {
	const fast, slow = 8 * time.Millisecond, 256 * time.Millisecond
	for _, c := range []struct {
		counts Counts
		p95    time.Duration
		slower uint64
	}{
		{Counts{}, 0, 0},
		{observed(1, 0), time.Millisecond, 0},
		{observed(95, fast).Plus(observed(5, slow)), fast, 5},
		{observed(94, fast).Plus(observed(6, slow-time.Millisecond)), slow, 6},
		{observed(1, time.Hour), 65536 * time.Millisecond, 1},
	} {
		if p95, slower := c.counts.P95(), c.counts.Slower(fast); p95 != c.p95 || slower != c.slower {
			t.Errorf("got p95 %s and %d slower, want %+v", p95, slower, c)
		}
	}
	if got := observed(2, slow).Seconds(); got != 0.512 {
		t.Errorf("sum: %v", got)
	}
}

func TestSince(t *testing.T) {
	earlier, added := observed(3, time.Millisecond), observed(5, time.Second)
	if got, ok := earlier.Plus(added).Since(earlier); !ok || !reflect.DeepEqual(got, added) {
		t.Errorf("got %v, %v, want %v", got, ok, added)
	}
	for _, reset := range []Counts{{}, added} {
		if _, ok := reset.Since(earlier); ok {
			t.Errorf("%v is not recognized as a reset", reset)
		}
	}
}
