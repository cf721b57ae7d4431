package volume_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/manager/plan/explain"
	"shoal/raftstore/state"
)

func TestFullFileSystem(t *testing.T) {
	run(t, func(c *cluster) {
		c.claim(volumespec.Claim{Name: "data"})
		c.database()
		p := c.volume("data")
		for _, name := range []string{"older", "newer"} {
			l := p.Location
			l.ID = name
			c.store.Put(&state.VolumeSnapshot{ID: name, VolumeID: p.ID, Name: name, Location: l, Bytes: gib, Scheduled: true})
			c.settle()
		}
		why := func(ref string) string {
			got, err := explain.Explainer{RoleWaits: func(string) string { return "" }}.Why(t.Context(), c.store.View(), ref, time.Now())
			c.ok(err)
			return strings.Join(got.Evidence, "\n")
		}
		const want = "the file system of Docker's data root on node h2 is full or nearly full; snapshots and standby copies take up to 1GiB"
		for _, free := range []int64{1, 50 * gib} {
			c.locked(func() { c.free["h2"] = free })
			c.settle()
			for _, ref := range []string{"db", "db.1", "h2"} {
				if got := why(ref); strings.Contains(got, want) != (free == 1) {
					c.t.Errorf("why %s with %d bytes free:\n%s", ref, free, got)
				}
			}
		}
		if left := slices.Collect(c.store.View().VolumeSnapshots("")); len(left) != 1 || left[0].Name != "newer" {
			c.t.Errorf("snapshots %+v, want only the newer one", left)
		}
	})
}
