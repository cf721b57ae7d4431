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
