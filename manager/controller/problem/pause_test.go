package problem_test

import (
	"time"

	"shoal/api/notify"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func pauseScenario() scenario {
	claim := volumespec.Claim{Snapshots: &volumespec.Schedule{Every: 24 * time.Hour}}
	return volumeScenario(scenario{name: "long pauses", kind: notify.VolumePaused, check: "volumes"}, claim, func(p *state.PersistentVolume) {
		p.Location.Driver = volumespec.Directory
		p.LongPauses = &state.LongPauses{Count: 2, Last: 3 * time.Second, Bytes: 4 << 30}
	})
}

// slowHostScenario has a small volume whose pauses return to a length that would not have started a problem.
func slowHostScenario() scenario {
	claim := volumespec.Claim{Snapshots: &volumespec.Schedule{Every: 24 * time.Hour}}
	pauseFor := func(last time.Duration) func(*cluster) {
		return func(c *cluster) {
			c.putVolume(claim, func(p *state.PersistentVolume) {
				p.Location.Driver = volumespec.Directory
				p.LongPauses = &state.LongPauses{Count: 2, Last: last, Bytes: 4 << 20}
			})
		}
	}
	return scenario{
		name: "very long pause", kind: notify.VolumePaused, check: "volumes", audience: "shop",
		raise:   pauseFor(11 * time.Second),
		obscure: pauseFor(9 * time.Second),
		repair:  pauseFor(2 * time.Second),
	}
}
