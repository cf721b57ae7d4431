package inprocess

import (
	"fmt"
	"slices"
	"time"
)

// times are how long things took.
type times []time.Duration

func (t *times) since(began time.Time) { *t = append(*t, time.Since(began)) }

// String tells the median and the 99th percentile.
func (t times) String() string {
	sorted := slices.Sorted(slices.Values(t))
	at := func(percent int) time.Duration { return sorted[len(sorted)*percent/100].Round(10 * time.Microsecond) }
	return fmt.Sprintf("p50 %v p99 %v", at(50), at(99))
}
