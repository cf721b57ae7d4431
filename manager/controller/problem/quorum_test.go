package problem_test

import (
	"strings"
	"testing"
	"time"

	"shoal/api/notify"
	"shoal/raftstore/state"
)

func TestConstantElections(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		elect := func(count int, every time.Duration) {
			for range count {
				c.report(func(r *reports) { r.term++ })
				c.pass(every)
			}
		}
		elect(10, 10*time.Second) // as in an upgrade
		c.wantNoProblems()
		c.pass(time.Minute)
		c.report(func(r *reports) { r.term += 100 }) // after a partition
		c.pass(20 * time.Second)
		c.wantNoProblems()
		elect(15, 3*time.Second)
		listed := c.leader.List(nil)
		if len(listed) != 1 || listed[0].Kind != notify.QuorumLost || !strings.Contains(listed[0].Fix, "election-timeout: 2s") {
			t.Fatalf("got %+v", listed)
		}
		c.pass(time.Minute)
		c.wantNoProblems()
	})
}
