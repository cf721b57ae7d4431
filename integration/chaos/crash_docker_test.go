//go:build docker

package chaos

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"shoal/integration/harness"
)

// TestCrashes kills the leader again and again while clients write. Whatever was
// acknowledged is there, once, and all managers hold the same state.
func TestCrashes(t *testing.T) {
	n := rounds(t, 10)
	c := form(t)
	acked := map[string]string{}
	var gaps []time.Duration
	tries := 0
	for round := range n {
		leader := c.await()
		w := c.startWriters(fmt.Sprint("kill", round), c.Hosts()...)
		w.awaitMore(t, 20)
		harness.Must(t, leader.Daemon().Kill9())
		w.awaitMore(t, 20)
		harness.Must(t, c.start(leader))
		gaps = append(gaps, w.stop())
		maps.Copy(acked, w.acked)
		tries += len(w.failed)
	}
	c.await()
	c.kept(acked)
	c.equal()
	t.Logf("%d kills of the leader, %d acknowledged writes, %d tries without an answer; time without a write: %s", n, len(acked), tries, spread(gaps))
}

// TestTransfers stops the leader in peace, as an upgrade does, while clients write
// through the other managers: no request of theirs may fail.
func TestTransfers(t *testing.T) {
	n := rounds(t, 10)
	c := form(t)
	acked := map[string]string{}
	var gaps []time.Duration
	for round := range n {
		leader := c.await()
		others := c.others(leader)
		w := c.startWriters(fmt.Sprint("transfer", round), append(others, others...)...)
		w.awaitMore(t, 20)
		harness.Must(t, leader.Daemon().Stop(t.Context()))
		w.awaitMore(t, 20)
		gaps = append(gaps, w.stop())
		for _, err := range w.failed {
			t.Errorf("round %d: %v", round, err)
		}
		maps.Copy(acked, w.acked)
		harness.Must(t, c.start(leader))
	}
	c.await()
	c.kept(acked)
	c.equal()
	t.Logf("%d transfers, %d writes; time without a write: %s", n, len(acked), spread(gaps))
}
