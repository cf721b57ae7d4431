package volume_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/controller/volume"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// restore makes the current state that of a restored cluster, whose task has been replaced since the backup.
func (c *cluster) restore(service string) {
	c.t.Helper()
	c.ok(c.store.Update(c.t.Context(), func(v *state.View) ([]state.Change, error) {
		next := *v.Cluster()
		next.Era++
		changes := append(volume.PlanRestore(v, time.Now()), state.Put(&next))
		for t := range v.TasksOfService(v.ServiceByName(service).ID) {
			c.locked(func() { delete(c.containers, t.ID) })
			changes = append(changes, state.Delete(state.KindTask, t.ID))
		}
		return changes, nil
	}))
}

// claimedDatabase runs a service on a claim, and returns its volume.
func (c *cluster) claimedDatabase() volumespec.Volume {
	c.ok(c.post("volume-claims", volumespec.Claim{Name: "data"}))
	c.create("db", mounts("data"), on("h2"))
	c.update("db", anywhere)
	return c.volume("data")
}

// plant gives h3 an active copy of a volume that the records lack.
func (c *cluster) plant(label volumerpc.Label) {
	l := volumespec.Location{ID: "planted", EngineName: "data-planted", Driver: volumespec.Directory}
	c.locked(func() {
		c.put(active("h3", l))
		c.found = map[string][]volumerpc.Found{"h3": {{Location: l, Active: true, Label: &label}}}
	})
}

func TestRestoredClusterWaitsForItsNodes(t *testing.T) {
	for name, release := range map[string]func(*cluster){
		"the node returns":    func(c *cluster) { c.node("h3", up) },
		"the node is removed": func(c *cluster) { c.ok(c.request("DELETE", "/nodes/h3", nil, nil)); c.settle() },
		"the user chooses":    func(c *cluster) { c.ok(c.post("volumes/data/rebind", volumespec.Rebind{Keep: true})) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.claimedDatabase()
				c.node("h3", statetest.Down)
				c.restore("db")
				c.settle()
				c.waits("db", "volume data waits for node h3 to report", "shoal node rm h3", "shoal volume rebind data --keep")
				release(c)
				c.expect("db", "1:h2:1")
			})
		})
	}
}

func TestRestoredClusterDeletesNothingUntilItsNodesHaveReported(t *testing.T) {
	run(t, func(c *cluster) {
		c.claimedDatabase()
		c.create("old", mounts("old"), on("h1"))
		c.remove("old")
		c.settle()
		c.ok(c.delete("volumes/old"))
		c.node("h3", statetest.Down)
		c.restore("db")
		c.wait(volumespec.TrashTime + time.Hour)
		if len(c.trash()) != 1 {
			t.Fatal("the trash expired while a node had not reported")
		}
		if c.node("h3", up); len(c.trash()) != 0 {
			t.Error("the trash did not expire afterwards")
		}
	})
}

func TestCopiesCompeteAfterARestore(t *testing.T) {
	for keep, want := range map[string]string{"data@h2": "1:h2:1", "data@h3": "1:h3:2"} {
		run(t, func(c *cluster) {
			before := c.claimedDatabase()
			c.node("h3", statetest.Down)
			c.plant(volumerpc.Label{VolumeID: before.ID, Name: "data"})
			c.restore("db")
			c.node("h3", up)
			c.waits("db", "data@h2 is ready on node h2: last written at", "data@h3 is ready on node h3: last written at", "rebind "+keep+" --keep")
			c.refused(c.post("volumes/"+keep+"/rebind", volumespec.Rebind{Empty: true}), "has competing copies")
			for _, p := range get[[]volumespec.Volume](c, "volumes") {
				if p.IdleSince.IsZero() { // its disk would wait for a replacement task
					t.Errorf("the copy %s is not recorded as idle", p.Ref)
				}
			}

			c.ok(c.post("volumes/"+keep+"/rebind", volumespec.Rebind{Keep: true}))
			c.expect("db", want)
			if trash := c.trash(); len(trash) != 1 || !trash[0].DeleteAt.IsZero() || c.volume("data").ID != before.ID {
				t.Errorf("the trash has %+v, and the volume is %+v", trash, c.volume("data"))
			}
		})
	}
}

// The engine lists the copy in a first inventory that fails to examine it.
func TestCopyThatIsFoundLateStillCompetes(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("db", mounts("data"), on("h2"))
		c.update("db", anywhere)
		before := c.volume("data")
		c.node("h2", statetest.Down)
		c.node("h3", statetest.Down)
		c.restore("db")
		l := volumespec.Location{ID: "planted", EngineName: "data", Identity: "2", Driver: volumespec.Docker}
		c.locked(func() { c.put(active("h3", l)) })
		c.node("h3", up)
		c.settle()
		label := volumerpc.Label{ClusterID: c.store.View().Cluster().ID, VolumeID: before.ID, Name: "data"}
		c.locked(func() { c.found = map[string][]volumerpc.Found{"h3": {{Location: l, Active: true, Label: &label}}} })
		c.settle()
		c.node("h2", up)
		c.waits("db", "has competing copies", "rebind data@h3 --keep")
		if list := get[[]volumespec.Volume](c, "volumes"); len(list) != 2 {
			t.Errorf("the volumes are %+v, want one record of each copy", list)
		}
	})
}

func TestCopyThatWasSetAsideSinceTheBackup(t *testing.T) {
	for name, test := range map[string]struct {
		removed, moved bool
		want           string
	}{
		"was removed":                      {removed: true, want: "1:h2:1"},
		"was moved":                        {moved: true, want: "1:h3:2"},
		"was moved to a node that is lost": {},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				before := c.claimedDatabase()
				c.node("h1", statetest.Down)
				c.node("h2", statetest.Down)
				c.restore("db")
				label := volumerpc.Label{VolumeID: "trash", Name: "data", Trashed: true}
				if test.removed {
					label.VolumeID = before.ID
				}
				c.locked(func() { c.setAside = map[string]*volumerpc.Label{before.Location.ID: &label} })
				if test.moved {
					c.plant(volumerpc.Label{VolumeID: before.ID, Name: "data"})
				}
				c.node("h2", up)
				c.waits("db", "volume data waits for node h1")
				c.node("h1", up)
				c.expect("db", test.want)
				if test.want == "" {
					c.waits("db", "was set aside after the cluster's backup", "rebind data --keep")
					c.ok(c.post("volumes/data/rebind", volumespec.Rebind{Keep: true}))
					c.expect("db", "1:h2:1")
				}
				if got := len(c.trash()) == 1; got != test.moved {
					t.Errorf("the trash has %+v", c.trash())
				}
			})
		})
	}
}

func TestVolumeThatWasMovedAndRemovedSinceTheBackup(t *testing.T) {
	storage := map[string]volumespec.Storage{
		"slow": {Driver: volumespec.Directory},
		"fast": {Driver: volumespec.Directory, Path: "/mnt/fast"},
	}
	for class := range storage {
		t.Run("to class "+class, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.ok(c.post("volume-classes", volumespec.Class{Name: "slow", Storage: storage["slow"]}))
				c.ok(c.post("volume-classes", volumespec.Class{Name: "fast", Storage: storage["fast"]}))
				c.ok(c.post("volume-claims", volumespec.Claim{Name: "data", Class: "slow"}))
				c.create("db", mounts("data"), on("h2"))
				c.update("db", anywhere)
				before := c.volume("data")
				c.node("h1", statetest.Down)
				c.restore("db")
				moved := volumespec.Location{ID: "planted", EngineName: "data-planted", Storage: storage[class]}
				removed := volumerpc.Label{ClusterID: c.store.View().Cluster().ID, VolumeID: before.ID, Name: "data", Trashed: true}
				c.locked(func() {
					c.put(aside("h3", moved))
					c.setAside = map[string]*volumerpc.Label{before.Location.ID: {VolumeID: "trash", Name: "data", Trashed: true}}
					c.found = map[string][]volumerpc.Found{"h3": {{Location: moved, Label: &removed}}}
				})
				c.node("h1", up)
				c.expect("db", "1:h3:2")
				if p, claim := c.volume("data"), c.store.View().VolumeClaim("data"); p.Class != class || claim.Spec.Class != class {
					t.Errorf("the volume has class %s, and its claim %s", p.Class, claim.Spec.Class)
				}
			})
		})
	}
}

func TestCopiesThatTheClusterHasGivenUpStopNoTask(t *testing.T) {
	for name, label := range map[string]volumerpc.Label{
		"same epoch":    {Name: "data", Slots: []string{"db.1"}},
		"other cluster": {ClusterID: "other", Epoch: 7, Name: "data", Slots: []string{"db.1"}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.claimedDatabase()
				c.plant(label)
				c.settle()
				c.expect("db", "1:h2:1")
				if p := c.volume("data@h3"); p.Claimed || slices.Contains(p.Slots, "db.1") {
					t.Errorf("the copy is %+v, want it listed as unused", p)
				}
			})
		})
	}
}

func TestRestoreReconcilesSnapshotsAndStandbyCopies(t *testing.T) {
	run(t, func(c *cluster) {
		p := c.claimedDatabase()
		at := func(id string) volumespec.Location {
			return volumespec.Location{ID: id, NodeID: "h3", EngineName: "data-" + id, Storage: p.Location.Storage}
		}
		c.store.Put(
			&state.VolumeSnapshot{ID: "complete", VolumeID: p.ID, Location: at("torn"), Standby: true, TakenAt: time.Now()},
			&state.VolumeSnapshot{ID: "spare", VolumeID: p.ID, Location: at("newer"), Standby: true},
		)
		c.locked(func() {
			c.copies = []volumerpc.Copy{{Location: at("torn"), Incomplete: true}, {Location: at("newer")}, {Location: at("unknown")}}
		})
		c.restore("db")
		c.settle()
		if s := slices.Collect(c.store.View().VolumeSnapshots(p.ID))[0]; s.ID != "complete" || s.Location.ID != "newer" {
			t.Errorf("the standby copy to promote is %+v", s)
		}
		if trash := c.trash(); len(trash) != 1 || trash[0].Location.ID != "unknown" || !trash[0].DeleteAt.IsZero() {
			t.Errorf("the trash has %+v", trash)
		}
		c.expect("db", "1:h2:1")
	})
}

func TestHostThatJoinsAgainBringsItsSnapshots(t *testing.T) {
	run(t, func(c *cluster) {
		p := c.claimedDatabase()
		l := volumespec.Location{ID: "standby", NodeID: "h3", Storage: p.Location.Storage}
		c.store.Put(&state.VolumeSnapshot{ID: "s", VolumeID: p.ID, Location: l, Standby: true, TakenAt: time.Now()})
		unknown := volumespec.Location{ID: "unknown", Storage: l.Storage}
		c.locked(func() { c.copies = []volumerpc.Copy{{Location: l}, {Location: unknown}} })
		c.ok(c.request("DELETE", "/nodes/h3?force=true", nil, nil))
		c.node("h2", statetest.Down)
		if why := c.why("db"); strings.Contains(why, "promote") {
			t.Errorf("why offers a standby copy on a removed node:\n%s", why)
		}
		c.join("again", "h3")
		c.settle()
		c.waits("db", "shoal volume promote data # the standby on node h3")
		if trash := c.trash(); len(trash) != 1 || trash[0].Location.ID != unknown.ID {
			t.Errorf("the trash has %+v", trash)
		}
	})
}
