package operation

import (
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
)

func TestFilesAreBackedUpLiveWithoutRoomForASnapshot(t *testing.T) {
	for name, fill := range map[string]func(*world){
		"the leader knows": func(w *world) {
			for _, node := range []string{"a", "b", "c"} {
				w.Put(&state.NodeStorage{NodeID: node, Tools: []string{volumerpc.Rsync, volumerpc.Restic}, Allocatable: map[string]int64{"": gib / 2}})
			}
		},
		"only the node knows": func(w *world) { w.disturb("snapshot", 0, errdefs.ErrResourceExhausted) },
	} {
		t.Run(name, func(t *testing.T) {
			withRepository(t, func(w *world) {
				fill(w)
				w.addVolume("uploads", unclaimed)
				w.addVolume("db", unclaimed, func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Database = "PostgreSQL" })
				w.addVolume("hooked", func(_ *state.PersistentVolume, c *volumespec.Claim) {
					c.Quiesce = &volumespec.Quiesce{Pre: []string{"sync"}}
				})
				elapse(10 * time.Minute)
				w.wantCounts(map[string]int{"uploads": 1})
				w.wantStatuses("uploads", "read back, copied live")
				w.wantProblems("volume db failed", "volume hooked failed")
				if record := w.volume("uploads").Backups; !record.Last.Live || record.Verified.ID != record.Last.ID {
					t.Errorf("the record is %+v", record)
				}
				wantError(t, w.run(backUp("uploads", toOffsite())).Result, "copied live")
				w.checkClean()
			})
		})
	}
}
