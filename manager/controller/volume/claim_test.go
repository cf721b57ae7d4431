package volume_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func (c *cluster) claim(claim volumespec.Claim) {
	c.t.Helper()
	c.ok(c.post("volume-claims", claim))
}

func (c *cluster) sharedClaim(access volumespec.Access) {
	c.t.Helper()
	c.ok(c.post("volume-classes", volumespec.Class{Name: "nas", Driver: volumespec.Shared, Path: "/mnt/nas"}))
	c.claim(volumespec.Claim{Name: "data", Class: "nas", Access: access})
}

func (c *cluster) count(service string) int { return len(strings.Fields(c.running(service))) }

func TestPlacementCountsFreeSpace(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.free = map[string]int64{"h1": 5 * gib, "h2": 25 * gib, "h3": 5 * gib} })
		c.claim(volumespec.Claim{Name: "data", Size: 10 * gib, Per: volumespec.PerReplica})
		c.create("db", mounts("data"), scale(3))
		if got := c.running("db"); strings.Count(got, ":h2:") != 2 || c.count("db") != 2 || !strings.Contains(c.why("db"), "insufficient disk space on 3 nodes") {
			c.t.Fatalf("%s: %s", got, c.why("db"))
		}
		c.refused(c.post("volumes/data/resize", volumespec.Resize{Size: 13 * gib}), "unreserved space")
		c.refused(c.post("volumes/data/resize", volumespec.Resize{Size: gib}), "cannot shrink")
		c.locked(func() { c.free["h3"] = 50 * gib })
		c.settle()
		before := c.running("db")
		c.update("db", scale(1))
		c.update("db", scale(3))
		c.expect("db", before)
		c.ok(c.post("volumes/data/resize", volumespec.Resize{Size: 12 * gib}))
		if size := c.volume("data.2").Location.Size; c.count("db") != 3 || size != 12*gib {
			c.t.Errorf("%s with size %d", before, size)
		}
	})
}

func TestClaimAdoptsARunningVolume(t *testing.T) {
	run(t, func(c *cluster) {
		c.database()
		c.ok(c.post("volume-classes", volumespec.Class{Name: "hard", Driver: volumespec.XFS}))
		c.refused(c.post("volume-claims", volumespec.Claim{Name: "data", Class: "hard", Size: gib}), "already exists with driver docker")
		c.claim(volumespec.Claim{Name: "data", Size: gib})
		c.update("db", force)
		c.expect("db", "1:h2:1")
		if v := c.volume("data"); !v.Claimed || v.Location.Size != gib {
			c.t.Errorf("not adopted: %+v", v)
		}
	})
}

func TestAccessModes(t *testing.T) {
	for access, want := range map[volumespec.Access]struct{ writers, readers, nodes int }{
		volumespec.SingleWriter: {1, 0, 1},
		volumespec.SingleNode:   {3, 3, 1},
		volumespec.OneWriter:    {1, 3, 3},
		volumespec.Many:         {3, 3, 3},
		volumespec.ReadOnly:     {3, 3, 3},
	} {
		t.Run(string(access), func(t *testing.T) {
			run(t, func(c *cluster) {
				c.sharedClaim(access)
				c.create("writer", mounts("data"), scale(3), startFirst)
				c.create("reader", mounts("data"), readOnly, scale(3))
				nodes := map[string]bool{}
				for t := range c.store.View().TasksOfVolume(c.volume("data").ID) {
					nodes[t.NodeID] = true
					if access == volumespec.ReadOnly && !t.Volumes[0].ReadOnly {
						c.t.Error("a read-only claim is mounted for writing")
					}
				}
				if c.count("writer") != want.writers || c.count("reader") != want.readers || len(nodes) != want.nodes || c.created != 1 {
					c.t.Errorf("writers %q, readers %q, want %+v", c.running("writer"), c.running("reader"), want)
				}
			})
		})
	}
}

func TestSharedStorageIsFenced(t *testing.T) {
	run(t, func(c *cluster) {
		c.sharedClaim(volumespec.SingleWriter)
		c.create("db", mounts("data"), on("h1"))
		c.update("db", on("h2")) // the old task stops, and h1 confirms that
		c.expect("db", "1:h2:1")
		c.update("db", anywhere)
		c.refused(c.post("volumes/data/rebind", volumespec.Rebind{NodeOff: true}), "node h2 is running")
		c.node("h3", statetest.Paused)
		c.node("h2", statetest.Down)
		for t := range c.store.View().TasksOfNode("h2") { // as after a day without the node
			orphan := *t
			orphan.Status.State = taskstate.Orphaned
			c.store.Put(&orphan)
		}
		c.wait(time.Hour)
		c.waits("db", "volume data is attached to node h2, which is down", "volume rebind data --node-off")
		if c.overlaps > 0 {
			c.t.Error("two writers")
		}
		c.ok(c.post("volumes/data/rebind", volumespec.Rebind{NodeOff: true}))
		c.expect("db", "1:h1:1")
	})
}

func TestNodeThatCannotActivateSharedStorageIsNamed(t *testing.T) {
	run(t, func(c *cluster) {
		c.sharedClaim(volumespec.SingleWriter)
		c.create("db", mounts("data"), on("h2"))
		c.update("db", scale(0))
		c.locked(func() { c.noShare = true })
		restored := *c.store.View().PersistentVolume(c.volume("data").ID)
		restored.Inactive = true
		c.store.Put(&restored)
		c.update("db", scale(1))
		c.waits("db", "is being activated", "cannot activate the volume: node h1: unavailable")
		c.locked(func() { c.noShare = false })
		c.wait(2 * time.Minute)
		c.expect("db", "1:h2:1")
		if message := c.volume("data").Message; message != "" {
			c.t.Errorf("the message %q remains", message)
		}
	})
}

func TestSmallestRegisteredVolumeIsBoundOnce(t *testing.T) {
	run(t, func(c *cluster) {
		for _, r := range []volumespec.Register{{Name: "small", Node: "h1", Size: gib}, {Name: "medium", Node: "h2", Size: 5 * gib}, {Name: "large", Node: "h3", Size: 9 * gib}} {
			r.Path, r.Class = "/srv/"+r.Name, volumespec.DefaultClass
			c.locked(func() { c.put(address{r.Node, r.Path}) })
			c.ok(c.post("volumes", r))
		}
		c.refused(c.post("volumes", volumespec.Register{Name: "again", Node: "h1", Path: "/srv/small/"}), "already registered")
		c.refused(c.post("volumes", volumespec.Register{Name: "escape", Node: "h1", Path: "/srv/../etc"}), "invalid path")
		c.claim(volumespec.Claim{Name: "data", Size: 2 * gib, Per: volumespec.PerReplica})
		c.create("db", mounts("data"))
		c.expect("db", "1:h2:2")
		c.update("db", scale(3))
		if got := c.running("db"); !strings.Contains(got, ":h3:3") || !strings.Contains(got, ":4") || !c.volume("small").Available {
			c.t.Errorf("tasks run as %s", got)
		}
	})
}

func TestTrashAndReclaim(t *testing.T) {
	run(t, func(c *cluster) {
		c.ok(c.post("volume-classes", volumespec.Class{Name: "short", TrashTime: time.Hour, Default: true}))
		c.claim(volumespec.Claim{Name: "data", Size: gib})
		c.database()
		c.refused(c.delete("volumes/data"), "in use by service db")
		c.refused(c.delete("volume-classes/short"), "in use by claim data")
		c.remove("db")
		c.ok(c.delete("volumes/data")) // waits for the task to stop
		c.ok(c.post("volumes/data/undelete", volumespec.Undelete{}))
		c.create("db", mounts("data"))
		c.expect("db", "1:h2:1")

		c.remove("db")
		c.ok(c.delete("volume-claims/data")) // keep
		c.claim(volumespec.Claim{Name: "next"})
		c.ok(c.post("volumes/data/rebind", volumespec.Rebind{To: "next"}))
		c.create("db", mounts("next"))
		c.expect("db", "1:h2:1")

		c.remove("db")
		c.ok(c.delete("volumes/next"))
		c.wait(58 * time.Minute)
		if len(c.trash()) != 1 || len(c.disk) != 1 {
			c.t.Fatal("deleted early")
		}
		c.wait(3 * time.Minute)
		if len(c.trash()) != 0 || len(c.disk) != 0 {
			c.t.Error("not deleted after the trash time")
		}
	})
}

func TestDeletePoliciesUseTheTrash(t *testing.T) {
	run(t, func(c *cluster) {
		c.claim(volumespec.Claim{Name: "data", Per: volumespec.PerReplica, OnScaleDown: volumespec.Delete, OnDelete: volumespec.Delete})
		c.create("db", mounts("data"), scale(3))
		c.update("db", scale(0))
		c.update("db", force, scale(2))
		if trash := c.trash(); len(trash) != 1 || trash[0].Replica != "3" {
			c.t.Fatalf("trash after scaling down: %+v", trash)
		}
		c.remove("db")
		c.settle()
		if len(c.trash()) != 3 || c.store.View().VolumeClaim("data") != nil {
			c.t.Fatalf("trash after removal: %+v", c.trash())
		}
		full := c.trash()[0].Node
		c.locked(func() { c.free[full] = gib / 2 })
		c.settle()
		if len(c.trash()) != 2 {
			c.t.Errorf("a full disk kept its trash: %+v", c.trash())
		}
	})
}

func TestUsageAlerts(t *testing.T) {
	run(t, func(c *cluster) {
		c.claim(volumespec.Claim{Name: "data", Size: 100})
		c.database()
		v := c.volume("data")
		for _, step := range [][2]int{{79, 0}, {80, 80}, {96, 95}, {92, 95}, {78, 80}, {70, 0}} {
			c.locked(func() { c.disk[active("h2", v.Location)].used = int64(step[0]) })
			c.settle()
			if got := c.store.View().PersistentVolume(v.ID).Alert; got != step[1] {
				c.t.Errorf("alert at %d%% is %d, want %d", step[0], got, step[1])
			}
		}
		families, err := c.term.Registry.Gather()
		c.ok(err)
		values := map[string]float64{}
		for _, f := range families {
			values[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue()
		}
		if values["shoal_volume_used_bytes"] != 70 || values["shoal_volume_size_bytes"] != 100 {
			c.t.Errorf("metrics: %v", values)
		}
	})
}

func TestClusterMountsAndGroups(t *testing.T) {
	run(t, func(c *cluster) {
		cluster := func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Mounts[0].Type = mount.TypeCluster }
		c.create("db", mounts("group:disks"), cluster, scale(2))
		c.waits("db", "volume group disks has no volumes")
		for _, name := range []string{"d1", "d2"} {
			c.claim(volumespec.Claim{Name: name, Group: "disks", Access: volumespec.SingleWriter})
		}
		before := c.running("db")
		c.update("db", force)
		c.expect("db", before)
		claim := *c.store.View().VolumeClaim("d1")
		claim.Spec.Availability = volumespec.Drain
		c.store.Put(&claim)
		c.settle()
		if c.created != 2 || c.count("db") != 1 {
			c.t.Errorf("tasks ran as %s, and as %s after a drain", before, c.running("db"))
		}
	})
}

func TestHeldVolumeStopsAndRestartsItsTask(t *testing.T) {
	run(t, func(c *cluster) {
		c.database(func(s *swarm.ServiceSpec) {
			s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
		})
		for _, held := range []bool{true, false} {
			p := *c.store.View().PersistentVolume(c.volume("data").ID)
			p.Held = held
			c.store.Put(&p)
			c.settle()
			if held {
				c.waits("db", "is being moved or restored")
			}
		}
		c.expect("db", "1:h2:1")
	})
}

func TestStackClaimsChangeNoTask(t *testing.T) {
	run(t, func(c *cluster) {
		deploy := func(stack string, claim volumespec.Claim) error {
			return c.post("stacks/"+stack, stackspec.Deploy{Spec: stackspec.Spec{
				Services: []stackspec.Service{{ServiceSpec: spec(stack, mounts("data"), on("h2"))}}, Claims: []volumespec.Claim{claim},
			}})
		}
		c.refused(deploy("db", volumespec.Claim{Name: "data", Class: "gold"}), `volume data: unknown class "gold"`)
		if c.store.View().ServiceByName("db") != nil {
			c.t.Fatal("a refused deploy created a service")
		}
		c.ok(deploy("db", volumespec.Claim{Name: "data", Size: gib}))
		c.ok(deploy("db", volumespec.Claim{Name: "data", Size: 2 * gib}))
		c.ok(deploy("db", volumespec.Claim{Name: "data", Size: gib})) // it keeps its size
		c.refused(deploy("other", volumespec.Claim{Name: "data"}), "already exists in stack db")
		if size := c.volume("data").Location.Size; size != 2*gib || len(c.containers) != 1 {
			c.t.Errorf("size %d, %d containers", size, len(c.containers))
		}
	})
}

func TestOldWorkersGetNoClaims(t *testing.T) {
	run(t, func(c *cluster) {
		c.node("h1", func(n *state.Node) { n.Capabilities = nil })
		c.claim(volumespec.Claim{Name: "data"})
		c.create("db", mounts("data"), on("h1"))
		c.waits("db", "node h1: shoal version does not support volume claims")
	})
}

func TestBadInput(t *testing.T) {
	run(t, func(c *cluster) {
		before := c.store.Updates()
		for want, claim := range map[string]volumespec.Claim{
			"invalid volume name":       {Name: "../etc"},
			"invalid size":              {Name: "aa", Size: -1},
			"invalid access":            {Name: "aa", Access: "all"},
			"requires a class with":     {Name: "aa", Access: volumespec.Many},
			"invalid owner":             {Name: "aa", Owner: "postgres"},
			"requires per: replica":     {Name: "aa", OnScaleDown: volumespec.Delete},
			"invalid snapshots.keep":    {Name: "aa", Snapshots: &volumespec.Schedule{Every: time.Hour}},
			"invalid standby.every":     {Name: "aa", Standby: &volumespec.Standby{Every: time.Second}},
			"invalid on_node_loss":      {Name: "aa", OnNodeLoss: "panic"},
			`unknown class "gold"`:      {Name: "aa", Class: "gold"},
			"invalid quiesce.timeout o": {Name: "aa", Quiesce: &volumespec.Quiesce{Timeout: -1}},
		} {
			c.refused(c.post("volume-claims", claim), want)
		}
		for want, storage := range map[string]volumespec.Storage{
			"invalid driver":     {Driver: volumespec.Docker},
			"path is required":   {Driver: volumespec.Shared},
			"invalid path":       {Path: "relative"},
			"server is required": {Driver: volumespec.NFS, Path: "/export"},
			"invalid server":     {Driver: volumespec.NFS, Path: "/export", Server: "a,ro"},
			"plugin is required": {Driver: volumespec.Plugin},
		} {
			c.refused(c.post("volume-classes", volumespec.Class{Name: "aa", Storage: storage}), want)
		}
		c.refused(c.delete("volume-classes/local"), "built in")
		c.refused(c.delete("volumes/nothing"), "not found")
		c.refused(c.post("volumes/nothing/rebind", volumespec.Rebind{}), "exactly one of")
		if c.store.Updates() != before {
			c.t.Error("a refused request changed the state")
		}
	})
}

func TestDataOfAnEarlierClusterIsAdopted(t *testing.T) {
	run(t, func(c *cluster) {
		l := volumespec.Location{ID: "0123456789", EngineName: "my-data-23456789", Driver: volumespec.Directory}
		c.locked(func() {
			c.put(active("h3", l))
			c.found = map[string][]volumerpc.Found{"h3": {{Location: l, Active: true}}}
		})
		c.claim(volumespec.Claim{Name: "my-data"})
		c.create("db", mounts("my-data"))
		c.expect("db", "1:h3:1")
		if list := get[[]volumespec.Volume](c, "volumes"); len(list) != 1 || !list[0].Claimed {
			c.t.Errorf("volumes: %+v", list)
		}
	})
}

func TestRegisteredVolumeWithoutAClassIsBoundByName(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.put(address{"h3", "/srv/tax"}) })
		c.ok(c.post("volumes", volumespec.Register{Name: "tax", Node: "h3", Path: "/srv/tax"}))
		c.claim(volumespec.Claim{Name: "cache"})
		c.create("cache", mounts("cache"), on("h3"))
		c.expect("cache", "1:h3:2")
		c.create("tax", mounts("tax"))
		c.expect("tax", "1:h3:1")
	})
}

func TestStartingEmptyKeepsTheStandbyCopy(t *testing.T) {
	run(t, func(c *cluster) {
		c.ok(c.post("volume-claims", volumespec.Claim{Name: "data", OnNodeLoss: volumespec.Empty}))
		c.create("db", mounts("data"))
		p := c.volume("data")
		standby := volumespec.Location{ID: "standby", NodeID: "h3", Storage: p.Location.Storage}
		c.store.Put(&state.VolumeSnapshot{ID: "s", VolumeID: p.ID, Location: standby, Standby: true, TakenAt: time.Now()})
		c.node(p.Location.NodeID, statetest.Down)
		if !slices.ContainsFunc(c.trash(), func(v volumespec.Volume) bool { return v.Location.ID == standby.ID && v.DeleteAt.IsZero() }) {
			t.Errorf("the trash lacks the standby copy: %+v", c.trash())
		}
	})
}
