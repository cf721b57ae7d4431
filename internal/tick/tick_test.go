package tick

import (
	"testing"
	"time"
)

func TestUntil(t *testing.T) {
	const ms = time.Millisecond
	second := time.Date(2027, 1, 4, 12, 0, 7, 0, time.UTC)
	for _, test := range []struct{ late, period, want time.Duration }{
		{0, time.Second, time.Second},
		{3 * ms, time.Second, 997 * ms},
		{900 * ms, time.Second, 100 * ms},
		{-ms, time.Second, 1001 * ms}, // a timer that ended early must not cause a second round
		{300 * ms, 30 * time.Second, 29700 * ms},
		{0, 2500 * ms, 2 * time.Second},
		{260 * ms, 250 * ms, 240 * ms},
		{0, 2 * ms, 2 * ms},
	} {
		if got := Until(second.Add(test.late), test.period); got != test.want {
			t.Errorf("%v after a second, with a period of %v: got %v, want %v", test.late, test.period, got, test.want)
		}
	}
}
