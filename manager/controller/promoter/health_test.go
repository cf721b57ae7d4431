package promoter

import (
	"testing"
	"time"
)

func TestDecide(t *testing.T) {
	limits := deadlines{degraded: 20 * time.Second, unhealthy: 10 * time.Second, excused: 5 * time.Minute}
	for _, c := range []struct {
		state     healthState
		isExcused bool
		lasted    time.Duration
		want      decision
	}{
		{healthy, false, time.Hour, proceed},
		{degraded, false, 19 * time.Second, wait},
		{degraded, false, 20 * time.Second, proceed},
		{degraded, true, 20 * time.Second, proceed},
		{unhealthy, false, 9 * time.Second, wait},
		{unhealthy, false, 10 * time.Second, fail},
		{unhealthy, true, 4 * time.Minute, wait},
		{unhealthy, true, 5 * time.Minute, fail},
	} {
		h := health{state: c.state, seenAt: time.Time{}.Add(c.lasted)}
		if got := (check{h, limits, c.isExcused}).decide(); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
