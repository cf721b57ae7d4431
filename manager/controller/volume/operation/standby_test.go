package operation

import (
	"strings"
	"testing"
	"time"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestPromotionWarnsOfAVolumeWithoutAStandby(t *testing.T) {
	for _, both := range []bool{false, true} {
		inWorld(t, func(w *world) {
			w.addVolume("db")
			w.addVolume("wal")
			w.addService("pg", mounts("db", "wal"))
			w.enableStandby("db", time.Minute)
			if both {
				w.enableStandby("wal", time.Minute)
			}
			w.power("a", false)
			before := w.View()
			warning := Describe(before, w.start(promote("db"))).Warning
			if !both {
				wantError(t, warning, "volume wal has no standby copy on b")
				wantError(t, warning, `"shoal why pg"`)
			} else if warning != "" {
				t.Errorf("unexpected warning %q", warning)
			}
		})
	}
}

func TestPromotionSaysThatTheOrdinalWaits(t *testing.T) {
	for identity, want := range map[string]bool{"pg": true, "": false} {
		service, revision := statetest.Service("pg", 1)
		revision.Run = &runspec.Spec{Identity: identity}
		previous := statetest.Task("old", "pg", 1, "a", statetest.Desired(taskstate.Shutdown))
		previous.Volumes = []state.TaskVolume{{VolumeID: "db"}}
		next := statetest.Task("new", "pg", 1, "", statetest.Desired(taskstate.Ready), statetest.Observed(taskstate.Pending))
		v := statetest.View(service, revision, previous, next, statetest.Node("a", statetest.Down))
		note := startNote(v, &state.VolumeOperation{Step: stepStart, Parts: []state.VolumePart{{VolumeID: "db"}}}, time.Now())
		if strings.Contains(note, `may still run on node a, see "shoal why pg"`) != want {
			t.Errorf("identity %q: got %q", identity, note)
		}
	}
}

func TestPinnedStandbyFollowsAReinstalledHost(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db")
		w.editNode("b", func(n *state.Node) { n.Description.Hostname = "h3" })
		w.editNode("c", func(n *state.Node) { n.Description.Hostname = "h3" })
		w.power("b", false)
		w.editClaim("db", func(c *volumespec.Claim) { c.Standby = &volumespec.Standby{Every: time.Minute, Node: "h3"} })
		elapse(5 * time.Second)
		if s := standbyCopy(w.View(), w.volume("db").ID, standbyComplete); s == nil || s.Location.NodeID != "c" {
			t.Errorf("the standby copy is %+v, want one on the ready node", s)
		}
	})
}

func TestStandbyIsCreatedSoonAfterItsNodeIsActivated(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db")
		w.editNode("b", statetest.Drained)
		w.enableStandby("db", time.Hour)
		w.Put(statetest.Node("b", func(n *state.Node) {
			n.Addr = "b:2377"
			n.Capabilities = w.View().Node("a").Capabilities
		}))
		elapse(refusedRefreshPause)
		if standbyCopy(w.View(), w.volume("db").ID, standbyComplete) == nil {
			t.Errorf("no copy: %+v", w.controller().List(w.View()))
		}
	})
}
