package proxy

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestProbesRunOnlyWhileTheTableIsOutdated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(Config{})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var probes atomic.Int32
		go p.health.whileOutdated(ctx, func() { probes.Add(1) })
		probesWithin := func(d time.Duration) int32 {
			<-time.After(d)
			synctest.Wait()
			return probes.Swap(0)
		}
		for range 10 {
			p.Confirm(true)
			equal(t, "while the daemon confirms", probesWithin(time.Second), 0)
		}
		equal(t, "until the daemon is overdue", probesWithin(daemonTimeout-time.Second-1), 0)
		equal(t, "once it is overdue", probesWithin(1), 1)
		equal(t, "without a daemon", probesWithin(3*probeInterval), 3)
		p.Confirm(true)
		equal(t, "after it has returned", probesWithin(3*probeInterval), 0)
		p.Confirm(false)
		equal(t, "when the session ends", probesWithin(0), 1)
		for range 10 {
			p.Confirm(false)
			equal(t, "without a session", probesWithin(probeInterval), 1)
		}
	})
}
