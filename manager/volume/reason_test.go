package volume_test

import (
	"testing"

	"shoal/api/volumespec"
	"shoal/manager/binding"
	"shoal/raftstore/state"
)

func TestReasonIsStoredAfterFinalization(t *testing.T) {
	run(t, 2, func(c *cluster) {
		expect := func(stored, derived state.VolumeReason) {
			c.t.Helper()
			c.settle()
			p := c.store.View().PersistentVolume(c.volume("data").ID)
			if p.Reason != stored || binding.ReasonOf(p) != derived {
				c.t.Fatalf("reason %q, read as %q; want %q and %q", p.Reason, binding.ReasonOf(p), stored, derived)
			}
		}
		c.database()
		c.update("db", scale(0))
		c.locked(func() { delete(c.disk, address{"h2", "data"}) })
		expect("", state.VolumeMissing)

		finalized := *c.store.View().Cluster()
		finalized.FeatureLevel = state.LevelVolumeReason
		c.store.Put(&finalized)
		expect(state.VolumeMissing, state.VolumeMissing)
		c.refused(c.post("volumes/data/rebind", volumespec.Rebind{Keep: true}), "has no data")

		c.locked(func() { c.put(address{"h2", "data"}) })
		expect(state.VolumeReplaced, state.VolumeReplaced)
		c.ok(c.post("volumes/data/rebind", volumespec.Rebind{Keep: true}))
		expect("", "")
	})
}

func TestReasonsOfReleasedMessages(t *testing.T) {
	for message, want := range map[string]state.VolumeReason{
		"its data is missing on the node":                state.VolumeMissing,
		"the node has a different volume with this name": state.VolumeReplaced,
		"removed": state.VolumeOther,
	} {
		if got := binding.ReasonOf(&state.PersistentVolume{Message: message}); got != want {
			t.Errorf("%q has reason %q, want %q", message, got, want)
		}
	}
}
