package inprocess

import (
	"testing"

	"github.com/docker/docker/client"

	"shoal/integration/harness"
)

func TestWritesThroughSurvivorsOutliveTheLeader(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	for round := range 3 {
		leader := c.leader(c.machines[0])
		var survivors []*machine
		var apis []*client.Client
		for _, m := range c.machines {
			if m != leader {
				survivors = append(survivors, m)
				apis = append(apis, m.api, m.api)
			}
		}
		w := harness.StartWriters(t.Context(), string(rune('a'+round)), apis...)
		if err := w.Await(t.Context(), 20); err != nil {
			t.Fatal(err)
		}
		leader.stop()
		if err := w.Await(t.Context(), 20); err != nil {
			t.Fatal(err)
		}
		t.Logf("longest time without an acknowledgement: %v, %d writes", w.Stop(), len(w.Acked))
		w.Verify(t, survivors[0].api)
		leader.start()
		c.awaitNodes(survivors[0], 3, 0)
		c.awaitNodes(leader, 3, 0) // the survivors may not have noticed its absence
		w.Verify(t, leader.api)
	}
}
