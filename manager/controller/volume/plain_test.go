package volume_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// database starts service db with plain volume data on h2, without a constraint.
func (c *cluster) database(options ...option) {
	c.t.Helper()
	c.create("db", append([]option{mounts("data"), on("h2")}, options...)...)
	c.update("db", anywhere)
	c.expect("db", "1:h2:1")
}

func TestTaskReturnsToItsData(t *testing.T) {
	for name, disturb := range map[string]func(*cluster){
		"update":     func(c *cluster) { c.update("db", force) },
		"scale to 0": func(c *cluster) { c.update("db", scale(0)); c.update("db", scale(1)) },
		"recreate while stopping": func(c *cluster) {
			c.remove("db")
			c.create("db", mounts("data"))
		},
		"drain": func(c *cluster) {
			c.node("h2", func(n *state.Node) { statetest.Drained(n); n.StartFirst = true })
			c.waits("db", "volume data is on node h2, which has availability drain", "node activate h2", "volume move data --to", "volume restore data", "volume rebind data --empty")
			c.node("h2", up)
		},
		"partition": func(c *cluster) {
			c.node("h2", statetest.Down)
			c.waits("db", "volume data is on node h2, which is down", "volume rebind data --empty")
			c.node("h2", up)
		},
		"constraint": func(c *cluster) {
			c.update("db", on("h1"))
			c.expect("db", "1:h2:1") // the old task serves while the new one waits
			c.update("db", anywhere)
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.database()
				c.create("filler", mounts("other"), on("h2")) // makes h2 the worst choice
				disturb(c)
				c.expect("db", "1:h2:1")
				if c.overlaps > 0 || c.created != 2 {
					c.t.Errorf("%d overlapping writers, %d volumes created; want 0 and 2", c.overlaps, c.created)
				}
			})
		})
	}
}

func TestReplicasStayWithTheirVolume(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("web", mounts("data"), scale(2))
		c.update("web", scale(4))
		if c.created != 1 || len(strings.Fields(c.running("web"))) != 4 {
			c.t.Errorf("%d volumes for the replicas %s", c.created, c.running("web"))
		}
	})
}

func onePerNode(s *swarm.ServiceSpec) { s.TaskTemplate.Placement = &swarm.Placement{MaxReplicas: 1} }

func TestReplicasThatAreKeptApartKeepTheirOwnCopies(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("db", mounts("data"), scale(3), onePerNode)
		before := c.running("db")
		if c.created != 3 {
			c.t.Fatalf("replicas share copies: %s", before)
		}
		first := strings.Fields(before)[0]
		c.node(strings.Split(first, ":")[1], statetest.Down)
		c.update("db", scale(1))
		c.node(strings.Split(first, ":")[1], up)
		c.expect("db", strings.Fields(before)[1])
		c.update("db", scale(3))
		c.expect("db", before)
	})
}

func TestStartFirstNeedsAShareableVolume(t *testing.T) {
	nfs := func(s *swarm.ServiceSpec) {
		s.TaskTemplate.ContainerSpec.Mounts[0].VolumeOptions = &mount.VolumeOptions{DriverConfig: &mount.Driver{Options: map[string]string{"type": "nfs"}}}
	}
	for name, test := range map[string]struct {
		options []option
		overlap bool
	}{
		"plain":            {[]option{mounts("data")}, false},
		"remote":           {[]option{mounts("data"), nfs}, false},
		"shareable":        {[]option{mounts("data", volumespec.LabelShareable, "true")}, true},
		"read-only mounts": {[]option{mounts("data"), readOnly}, true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				warnings := c.create("db", append(test.options, startFirst, on("h2"))...)
				c.locked(func() { c.stopTime = 5 * time.Minute })
				c.update("db", force)
				c.wait(6 * time.Minute)
				c.expect("db", "1:h2:1")
				warned := slices.ContainsFunc(warnings, func(w string) bool { return strings.Contains(w, "stop-first") })
				if c.overlaps > 0 != test.overlap || warned == test.overlap {
					c.t.Errorf("%d overlaps, warnings %q", c.overlaps, warnings)
				}
			})
		})
	}
}

func TestStopFirstWaitsForTheGracePeriod(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("db", mounts("data"), readOnly, on("h2"), func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.StopGracePeriod = new(3 * time.Minute) })
		c.locked(func() { c.stopTime = 170 * time.Second })
		c.update("db", force)
		c.wait(3 * time.Minute)
		c.expect("db", "1:h2:1")
		if c.overlaps > 0 {
			c.t.Error("the replacement started within the grace period")
		}
	})
}

func TestOnNodeLossEmpty(t *testing.T) {
	for name, setUp := range map[string]func(*cluster){
		"label": func(c *cluster) {
			c.create("db", mounts("data", volumespec.LabelOnNodeLoss, volumespec.Empty), on("h2"))
			c.update("db", anywhere)
		},
		"cluster default": func(c *cluster) {
			c.ok(c.post("volume-settings", volumespec.Settings{OnNodeLoss: volumespec.Empty}))
			c.database()
		},
		"claim": func(c *cluster) {
			c.ok(c.post("volume-claims", volumespec.Claim{Name: "data", OnNodeLoss: volumespec.Empty}))
			c.database()
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				setUp(c)
				c.update("db", force)
				c.expect("db", "1:h2:1")
				c.node("h3", statetest.Paused)
				c.node("h2", statetest.Down)
				c.expect("db", "1:h1:2")
				c.node("h2", up)
				c.update("db", force)
				c.expect("db", "1:h1:2") // never back to the stale copy
			})
		})
	}
}

func TestRebindEmptyKeepsTheOldData(t *testing.T) {
	run(t, func(c *cluster) {
		c.database()
		c.refused(c.post("volumes/data/rebind", volumespec.Rebind{Empty: true}), "in use by running task")
		c.node("h3", statetest.Paused)
		c.node("h2", statetest.Down)
		c.ok(c.post("volumes/data/rebind", volumespec.Rebind{Empty: true}))
		c.expect("db", "1:h1:2")
		c.node("h2", up)
		c.expect("db", "1:h1:2")
		if trash := c.trash(); len(trash) != 1 || !trash[0].DeleteAt.IsZero() || c.disk[address{"h2", "data"}] != nil {
			c.t.Fatalf("the old copy is not set aside for good: %+v", trash)
		}
		c.refused(c.post("volumes/data/undelete", volumespec.Undelete{}), "already exists")
		c.ok(c.post("volumes/data/undelete", volumespec.Undelete{As: "old"}))
		c.create("rescue", mounts("old"))
		c.expect("rescue", "1:h2:1")
	})
}

func TestDeletedVolumeIsLost(t *testing.T) {
	run(t, func(c *cluster) {
		c.database()
		c.update("db", scale(0))
		c.locked(func() { delete(c.disk, address{"h2", "data"}) })
		c.update("db", scale(1))
		c.waits("db", "volume data is lost", "volume rebind data --empty")
		c.refused(c.post("volumes/data/rebind", volumespec.Rebind{Keep: true}), "has no data")
		c.locked(func() { c.put(address{"h2", "data"}) })
		c.settle()
		c.waits("db", "different volume with this name", "volume rebind data --keep")
		c.ok(c.post("volumes/data/rebind", volumespec.Rebind{Keep: true}))
		c.expect("db", "1:h2:2")
	})
}

func TestExistingVolumesAreAdopted(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() {
			for _, at := range []address{{"h3", "one"}, {"h1", "two"}, {"h2", "two"}, {"h1", "each"}, {"h3", "each"}} {
				c.put(at)
			}
		})
		c.create("a", mounts("one")) // before the next poll
		c.expect("a", "1:h3:1")
		c.create("backup", mounts("one"))
		c.expect("backup", "1:h3:1")
		if warnings := c.create("elsewhere", mounts("one"), on("h1")); len(warnings) != 1 || !strings.Contains(warnings[0], "exclude node h3") {
			c.t.Errorf("warnings about a new copy: %q", warnings)
		}
		c.expect("elsewhere", "1:h1:6")

		c.create("b", mounts("two"))
		c.waits("b", "volume two has copies on nodes h1, h2", "volume rebind two@h2 --keep")
		c.refused(c.post("volumes/two/rebind", volumespec.Rebind{Keep: true}), "two@h1, two@h2")
		c.ok(c.post("volumes/two@h2/rebind", volumespec.Rebind{Keep: true}))
		c.expect("b", "1:h2:3")

		c.create("c", mounts("each"), scale(2))
		if got := c.running("c"); !strings.Contains(got, "h1:4") || !strings.Contains(got, "h3:5") {
			c.t.Errorf("two replicas did not take the two copies: %s", got)
		}
		c.create("split", mounts("two"), mounts("each"))
		c.waits("split", "volume two is on node h2, but volume each is on node", "volume move two@h2 --to")
	})
}

func TestCopyIsAssignedToAReplicaInAdvance(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() {
			c.put(address{"h1", "data"})
			c.put(address{"h3", "data"})
		})
		c.create("other", mounts("data"), on("h1"))
		c.expect("other", "1:h1:1")
		c.refused(c.post("volumes/data@h3/rebind", volumespec.Rebind{Slot: "db"}), "such as shop_db.1")
		c.refused(c.post("volumes/data@h3/rebind", volumespec.Rebind{Slot: "other.1"}), "scale its service to 0")
		c.ok(c.post("volumes/data@h3/rebind", volumespec.Rebind{Slot: "db.1"}))
		c.create("db", mounts("data"))
		c.expect("db", "1:h3:2")
	})
}

// stopAndUntrack ends the term, and leaves the state as version 0.1.0 stores it: without records of volumes.
func (c *cluster) stopAndUntrack() {
	c.term.Stop()
	v := c.store.View()
	for t := range v.Tasks() {
		untracked := *t
		untracked.Volumes = nil
		c.store.Put(&untracked)
	}
	for p := range v.PersistentVolumes("") {
		c.store.Apply(state.Delete(state.KindPersistentVolume, p.ID))
	}
	for storage := range v.AllNodeStorage() {
		c.store.Apply(state.Delete(state.KindNodeStorage, storage.Key()))
	}
}

func TestTasksOfTheFirstReleaseAreAdopted(t *testing.T) {
	run(t, func(c *cluster) {
		c.database()
		c.stopAndUntrack()
		c.locked(func() { c.put(address{"h1", "data"}) }) // left by an earlier failover
		c.lead()
		c.update("db", scale(0))
		c.update("db", scale(1))
		c.expect("db", "1:h2:1")
		c.ok(c.delete("volumes/data@h1"))
		c.refused(c.delete("volumes/data"), "in use by service db")
	})
}

func TestRejectedTaskDoesNotPinANewVolume(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.broken = "h2" })
		c.create("db", mounts("data"), on("h2"))
		c.update("db", on("h3"))
		c.wait(5 * time.Minute)
		c.expect("db", "1:h3:1")
	})
}

func TestRejoinedHostKeepsItsVolumes(t *testing.T) {
	run(t, func(c *cluster) {
		c.database()
		c.update("db", scale(0))
		c.store.Apply(state.Delete(state.KindNode, "h2"))
		c.update("db", scale(1))
		c.waits("db", "volume data is on node h2, which was removed")
		c.join("new", "h2")
		c.settle()
		c.expect("db", "1:new:1")
		if list := get[[]volumespec.Volume](c, "volumes"); len(list) != 1 || c.store.View().NodeStorage("h2") != nil {
			c.t.Errorf("stale records remain: %+v", list)
		}
	})
}

func TestExternalVolumesMustExist(t *testing.T) {
	run(t, func(c *cluster) {
		deploy := func(name string) error {
			defer c.settle()
			return c.request(http.MethodPost, "/shoal/v1/stacks/"+name, stackspec.Deploy{Spec: stackspec.Spec{
				Services: []stackspec.Service{{ServiceSpec: spec(name, mounts(name))}}, ExternalVolumes: []string{name},
			}}, nil)
		}
		c.refused(deploy("data"), "volume data: is external, but no node has it")
		c.locked(func() { c.put(address{"h3", "data"}); c.remote = []string{"share"} })
		c.ok(deploy("data"))
		c.expect("data", "1:h3:1")
		c.ok(deploy("share"))
		if s := c.store.View().ServiceByName("share"); c.store.View().VolumeOfSlot("share", s.Spec.Name+".1") != nil {
			c.t.Error("a remote volume is pinned")
		}
	})
}

func TestIdleClusterWritesNothing(t *testing.T) {
	run(t, func(c *cluster) {
		c.database()
		before := c.store.Updates()
		c.locked(func() { c.free["h2"] = 99 * gib; c.disk[address{"h2", "data"}].used = gib })
		c.wait(10 * time.Minute)
		if used := c.volume("data").Used; c.store.Updates() != before || used == nil || *used != gib {
			c.t.Errorf("%d updates, usage %v", c.store.Updates()-before, used)
		}
	})
}

func TestAdoptionDoesNotPinRemoteVolumes(t *testing.T) {
	run(t, func(c *cluster) {
		c.database()
		c.stopAndUntrack()
		c.locked(func() { delete(c.disk, address{"h2", "data"}); c.remote = []string{"data"} }) // a plugin's volume
		c.lead()
		c.node("h2", statetest.Down)
		if list := get[[]volumespec.Volume](c, "volumes"); c.count("db") != 1 || slices.ContainsFunc(list, func(v volumespec.Volume) bool { return v.Node == "h2" }) {
			c.t.Errorf("volumes %+v: %s", list, c.why("db"))
		}
		c.refused(c.post("volume-claims", volumespec.Claim{Name: "data"}), "on remote storage")
	})
}

func TestRejoinedHostHasOneRecordOfAGlobalVolume(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("agent", mounts("state"), statetest.Global)
		c.node("h3", statetest.Down)
		c.store.Apply(state.Delete(state.KindNode, "h3"))
		c.locked(func() { c.slow = 5 * time.Second })
		c.join("new", "h3")
		c.settle()
		if list := get[[]volumespec.Volume](c, "volumes"); len(list) != 3 || c.volume("state@h3").Location.NodeID != "new" || c.count("agent") != 3 {
			c.t.Errorf("volumes %+v: %s", list, c.why("agent"))
		}
	})
}

func TestUndeleteReplacesALostVolume(t *testing.T) {
	run(t, func(c *cluster) {
		c.database()
		c.update("db", scale(0))
		c.ok(c.post("volumes/data/rebind", volumespec.Rebind{Empty: true}))
		c.update("db", scale(1), on("h1"))
		c.update("db", scale(0), anywhere)
		c.locked(func() { delete(c.disk, address{"h1", "data"}) })
		c.update("db", scale(1))
		old := c.trash()[0].ID
		c.waits("db", "shoal volume undelete "+old)
		c.ok(c.post("volumes/"+old+"/undelete", volumespec.Undelete{}))
		c.expect("db", "1:h2:1")
		if trash := c.trash(); len(trash) != 0 {
			c.t.Errorf("trash: %+v", trash)
		}
	})
}

func TestUndeleteUnderAnotherNameWaitsForTheNode(t *testing.T) {
	run(t, func(c *cluster) {
		c.database()
		c.remove("db")
		c.ok(c.request(http.MethodDelete, "/shoal/v1/volumes/data", nil, nil))
		c.ok(c.post("volumes/data/undelete", volumespec.Undelete{As: "saved"}))
		c.create("rescue", mounts("saved"))
		c.expect("rescue", "1:h2:1")
	})
}
