package dispatcher

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestNodeThatIsFoundGetsOneMoreGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := cluster(2)
		l := newLedger(time.Now())
		d := &Dispatcher{term: &term{ledger: l}}
		lost := func() int { return len(l.judge(v, time.Now(), nobody).down) }
		time.Sleep(DownAfter - time.Second)
		if !d.Missing("n01") {
			t.Error("a node without a heartbeat is not missing")
		}
		d.Found("n01")
		time.Sleep(DownAfter - time.Second)
		if got := lost(); got != 1 {
			t.Errorf("%d nodes are down, want only the one that was not found", got)
		}
		d.Found("n01")
		time.Sleep(2 * time.Second)
		if got := lost(); got != 2 {
			t.Errorf("%d nodes are down after the second grace period, want both", got)
		}
	})
}
