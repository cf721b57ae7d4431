package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/api"
	"shoal/raftstore/state/statetest"
)

func TestDistanceSuggestsAnElectionTimeout(t *testing.T) {
	const ms = time.Millisecond
	v := statetest.View(statetest.Node("m1", statetest.Manager), statetest.Node("m2", statetest.Manager), statetest.Node("w"))
	for _, c := range []struct {
		to                   string
		dial, ping, election time.Duration
		want                 string
	}{
		{"m2", 40 * ms, 20 * ms, 500 * ms, "[]"},
		{"m2", 900 * ms, ms, 500 * ms, "[]"}, // a busy host
		{"w", 1200 * ms, 600 * ms, 500 * ms, "[]"},
		{"m2", 240 * ms, 120 * ms, 500 * ms, "election-timeout: 1s"},
		{"m2", 240 * ms, 120 * ms, time.Second, "[]"},
		{"m2", 1200 * ms, 0, time.Second, "election-timeout: 2s"},
		{"m2", 1200 * ms, 600 * ms, 2 * time.Second, "[]"},
	} {
		pairs := []api.Pair{{From: v.Hostname("m1"), To: v.Hostname(c.to), RTT: c.dial, MeshRTT: c.ping}}
		if got := fmt.Sprint(Distance(v, pairs, c.election)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
