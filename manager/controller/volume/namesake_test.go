package volume_test

import (
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// The simulated disks go by hostname, so every node named h2 has the data.

func TestCloneNeverGetsTheVolume(t *testing.T) {
	run(t, func(c *cluster) {
		c.claimedDatabase()
		c.join("clone", "h2")
		c.wait(time.Second)
		c.node("h2", statetest.Down)
		c.waits("db", "is another machine", "bring node h2 back")
		c.node("h2", up)
		c.expect("db", "1:h2:1")
		c.node("h2", statetest.Down)
		c.ok(c.request("DELETE", "/nodes/h2", nil, nil))
		c.settle()
		c.waits("db", "is another machine")
	})
}

func TestVolumeFollowsItsHostnameOnlyFromADepartedNode(t *testing.T) {
	for name, depart := range map[string]func(*cluster){
		"removed": func(c *cluster) { c.store.Apply(state.Delete(state.KindNode, "h2")) },
		"left":    func(c *cluster) { c.node("h2", func(n *state.Node) { n.Left = true }) },
	} {
		for kind, create := range map[string]func(*cluster){
			"claim": func(c *cluster) { c.claimedDatabase() },
			"plain": func(c *cluster) { c.database() },
		} {
			t.Run(name+" "+kind, func(t *testing.T) {
				run(t, func(c *cluster) {
					create(c)
					c.node("h2", statetest.Down)
					c.join("new", "h2")
					c.settle()
					c.waits("db", "follows once the old node is removed")
					depart(c)
					c.settle()
					c.expect("db", "1:new:1")
					if list := get[[]volumespec.Volume](c, "volumes"); len(list) != 1 {
						t.Errorf("volumes: %+v", list)
					}
				})
			})
		}
	}
}

// After a restore on the same host, the old node is ready until its heartbeat times out.
func TestVolumeFollowsAHostThatJoinsBeforeItsOldNodeIsDown(t *testing.T) {
	run(t, func(c *cluster) {
		c.database()
		c.locked(func() { c.unreachable = "h2" })
		c.wait(time.Second)
		c.join("new", "h2")
		c.settle()
		c.node("h2", statetest.Down)
		c.store.Apply(state.Delete(state.KindNode, "h2"))
		c.settle()
		c.expect("db", "1:new:1")
		if list := get[[]volumespec.Volume](c, "volumes"); len(list) != 1 {
			t.Errorf("volumes: %+v", list)
		}
	})
}

func TestCloneDoesNotGetTheStandbyCopyOfADownNode(t *testing.T) {
	run(t, func(c *cluster) {
		p := c.claimedDatabase()
		l := volumespec.Location{ID: "standby", NodeID: "h3", Storage: p.Location.Storage}
		c.store.Put(&state.VolumeSnapshot{ID: "s", VolumeID: p.ID, Location: l, Standby: true, TakenAt: time.Now()})
		c.locked(func() { c.copies = []volumerpc.Copy{{Location: l}} })
		c.node("h3", statetest.Down)
		c.join("clone", "h3")
		c.settle()
		for s := range c.store.View().VolumeSnapshots("") {
			if s.Location.NodeID != "h3" {
				t.Errorf("the standby copy is on %s", s.Location.NodeID)
			}
		}
	})
}
