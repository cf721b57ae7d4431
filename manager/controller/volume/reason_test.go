package volume_test

import (
	"testing"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func TestALostVolumeHasAReason(t *testing.T) {
	run(t, func(c *cluster) {
		expect := func(want state.VolumeReason) {
			c.t.Helper()
			c.settle()
			p := c.store.View().PersistentVolume(c.volume("data").ID)
			if p.Reason != want {
				c.t.Fatalf("reason %q, want %q", p.Reason, want)
			}
		}
		c.database()
		c.update("db", scale(0))
		c.locked(func() { delete(c.disk, address{"h2", "data"}) })
		expect(state.VolumeMissing)
		c.refused(c.post("volumes/data/rebind", volumespec.Rebind{Keep: true}), "has no data")

		c.locked(func() { c.put(address{"h2", "data"}) })
		expect(state.VolumeReplaced)
		c.ok(c.post("volumes/data/rebind", volumespec.Rebind{Keep: true}))
		expect("")
	})
}
