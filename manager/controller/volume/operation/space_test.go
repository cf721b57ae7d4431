package operation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestCopiesLeaveAMargin(t *testing.T) {
	inWorld(t, func(w *world) {
		for _, nodeID := range []string{"a", "b", "c"} {
			w.Put(&state.NodeStorage{
				NodeID: nodeID, Tools: []string{volumerpc.Rsync, volumerpc.Restic}, Allocatable: map[string]int64{"": gib + gib/8},
			})
		}
		w.addVolume("db", func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Database = "PostgreSQL" })
		for _, r := range []request{snapshot("db", "s1"), backUp("db", repository())} {
			_, err := w.submit(r)
			wantError(t, err, "including a margin of 230.4MiB")
		}
		w.Put(&state.NodeStorage{NodeID: "a", Tools: []string{volumerpc.Rsync}, Allocatable: map[string]int64{"": 10 * gib}})
		w.editClaim("db", func(c *volumespec.Claim) { c.Standby = &volumespec.Standby{Every: time.Hour} })
		elapse(time.Second)
		wantError(t, query.VolumeProblem(w.View(), w.volume("db")), "b: not enough space: 1.225GiB needed")
	})
}

func TestPlanRelief(t *testing.T) {
	const mib = 1 << 20
	for name, tc := range map[string]struct {
		free, size int64 // of 1000 MiB, with a margin of 200
		other      state.Object
		want       []string
	}{
		"enough space":                  {free: 400},
		"no room for the next snapshot": {free: 250, want: []string{"auto-0"}},
		"below the margin":              {free: 150, want: []string{"auto-0", "auto-1"}},
		"a reservation is not free":     {free: 400, size: 300, want: []string{"auto-0", "auto-1"}},
		"the newest and manual stay":    {free: 0, size: 500, want: []string{"auto-0", "auto-1", "auto-2"}},
		"a deletion is in progress": {other: &state.PersistentVolume{
			ID: "old", Phase: volumespec.Deleting, Location: volumespec.Location{NodeID: "a"},
		}},
		"a snapshot is being restored": {free: 150, want: []string{"auto-1", "auto-2"}, other: &state.VolumeOperation{
			ID: "op", Parts: []state.VolumePart{{From: volumespec.Location{ID: "auto-0"}}},
		}},
	} {
		at := func(id string) volumespec.Location {
			return volumespec.Location{ID: id, NodeID: "a", Driver: volumespec.Directory}
		}
		p := &state.PersistentVolume{ID: "v", Name: "db", Claimed: true, Phase: volumespec.Ready, Location: at("live")}
		p.Location.Size = tc.size * mib
		objects := []state.Object{
			&state.Cluster{FeatureLevel: state.Level}, p,
			&state.VolumeClaim{ID: "c", Spec: volumespec.Claim{Name: "db", Snapshots: &volumespec.Schedule{Every: time.Hour, Keep: 9}}},
			&state.VolumeSnapshot{ID: "manual", VolumeID: "v", Location: at("manual"), Bytes: 100 * mib},
		}
		for i := range 4 {
			id := fmt.Sprint("auto-", i)
			s := &state.VolumeSnapshot{ID: id, VolumeID: "v", Location: at(id), Bytes: 100 * mib, Scheduled: true}
			s.CreatedAt = time.Unix(int64(i+1), 0)
			objects = append(objects, s)
		}
		if tc.other != nil {
			objects = append(objects, tc.other)
		}
		var got []string
		for _, c := range PlanRelief(statetest.View(objects...), "a", volumerpc.Inventory{
			Space:     map[string]volumerpc.Space{"": {Capacity: 1000 * mib, Free: tc.free * mib}},
			Locations: map[string]volumerpc.Observation{"live": {Used: new(int64(100 * mib))}},
		}) {
			if discarded, ok := c.Object().(*state.PersistentVolume); ok {
				got = append(got, discarded.Location.ID)
			}
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: discarded %v, want %v", name, got, tc.want)
		}
	}
}
