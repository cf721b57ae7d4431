package release_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func dbImage(image string) part {
	return func(c *appspec.Content) { c.Spec.Services[1].TaskTemplate.ContainerSpec.Image = image }
}

// migrating adds a job that depends on the database, and writes to its volume. Web waits for it.
func migrating(image string) part {
	return func(c *appspec.Content) {
		awaitedJob(image)(c)
		job := &c.Spec.Services[len(c.Spec.Services)-1]
		*job = mounting(*job, "shop_db")
		job.DependsOn = []api.Dependency{{Service: "shop_db", Condition: api.Started}}
	}
}

func stackOf(web string, parts ...part) stackspec.Deploy {
	return stackspec.Deploy{Spec: chart(web, parts...).Spec, Atomic: true, Prune: true, Timeout: 5 * time.Minute}
}

func (c *cluster) deploys(want stackspec.Phase, d stackspec.Deploy) {
	c.t.Helper()
	phase := c.changeStack("", d)
	c.equal("phase after "+c.stackMessage(), string(phase), string(want))
}

func (c *cluster) stackMessage() string { return c.store.View().Stack("shop").Message }

// snapshotData returns the data of all snapshots, oldest first.
func (c *cluster) snapshotData() string {
	all := slices.SortedFunc(c.store.View().VolumeSnapshots(""), func(a, b *state.VolumeSnapshot) int { return a.CreatedAt.Compare(b.CreatedAt) })
	var list []string
	for _, s := range all {
		c.locked(func() { list = append(list, c.data[s.Location.ID]) })
	}
	return strings.Join(list, " ")
}

func (c *cluster) trashedData() (data string) {
	for p := range c.store.View().PersistentVolumes("") {
		if p.Phase == volumespec.Trashed {
			c.locked(func() { data += c.data[p.Location.ID] })
		}
	}
	return data
}

func (c *cluster) updateDatabase(image string) error {
	db := get[api.Service](c, "/services/shop_db")
	db.Spec.TaskTemplate.ContainerSpec.Image = image
	return c.request(http.MethodPost, fmt.Sprint("/services/shop_db/update?version=", db.Version.Index), db.Spec, nil)
}

func TestOnlyChangesThatCanConvertDataGetASnapshot(t *testing.T) {
	variable := func(c *appspec.Content) { c.Spec.Services[1].TaskTemplate.ContainerSpec.Env = []string{"A=1"} }
	exempt := func(c *appspec.Content) {
		c.Spec.Claims[0].Labels = map[string]string{volumespec.LabelSnapshot: "false"}
	}
	cache := func(c *appspec.Content) { c.Spec.Claims[0].OnNodeLoss = volumespec.Empty }
	for name, tc := range map[string]struct {
		next stackspec.Deploy
		want string
	}{
		"image of the writer":       {stackOf("web:1", dbImage("db:2")), "1;"},
		"job":                       {stackOf("web:2", migrating("job:m")), "1;"},
		"both":                      {stackOf("web:2", dbImage("db:2"), migrating("job:m")), "1;"},
		"job of no volume's writer": {stackOf("web:2", awaitedJob("job:m")), ""},
		"image of a client":         {stackOf("web:2"), ""},
		"variable of the writer":    {stackOf("web:1", variable), ""},
		"label":                     {stackOf("web:1", dbImage("db:2"), exempt), ""},
		"cache":                     {stackOf("web:1", dbImage("db:2"), cache), ""},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.deploys(stackspec.Deployed, stackOf("web:1"))
				c.deploys(stackspec.Deployed, tc.next)
				c.equal("snapshots", c.snapshotData(), tc.want)
			})
		})
	}
}

func TestSnapshotPrecedesAServiceUpdateAndANewStackOnOldData(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1", migrating("job:m")))
		c.equal("after the first deploy", c.snapshotData(), "")
		c.ok(c.updateDatabase("db:2"))
		c.wait(time.Minute)
		c.equal("after the update", c.snapshotData()+" "+c.volume("shop_db"), "1;m; 1;m;2;")

		c.ok(c.request(http.MethodDelete, shopStack, nil, nil))
		c.wait(time.Minute)
		c.deploys(stackspec.Deployed, stackOf("web:1", dbImage("db:3")))
		c.equal("after the new stack", c.snapshotData(), "1;m; 1;m;2;")
	})
}

func TestWriterRunsDuringTheCopyWhichHasNoTimeout(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.locked(func() { c.copyTime = 20 * time.Minute })
		c.ok(c.request(http.MethodPost, shopStack, stackOf("web:1", dbImage("db:2")), nil))
		c.wait(10 * time.Minute)
		c.elect()
		c.wait(10 * time.Minute)
		db := get[stackspec.Stack](c, shopStack).Services[0]
		c.contains(db.Message, "1 old still running", "waiting for the snapshot of volume shop_db")
		location := c.store.View().VolumesOfClaim("shop_db")[0].Location
		c.locked(func() {
			c.copyTime = 0
			c.data[location.ID] += "late;"
		})
		c.wait(15 * time.Minute)
		c.equal("result", string(c.store.View().Stack("shop").Phase)+" "+c.snapshotData(), "deployed 1;late;")
	})
}

func TestWriterThatStopsSlowlyDelaysNoOtherWriter(t *testing.T) {
	writers := func(tag string) part {
		return func(c *appspec.Content) {
			dbImage("db:" + tag)(c)
			c.Spec.Services = append(c.Spec.Services, mounting(service("worker", "worker:"+tag), "shop_db"))
		}
	}
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1", writers("1")))
		c.locked(func() { c.stopsHang = true })
		c.ok(c.request(http.MethodPost, shopStack, stackOf("web:1", writers("2")), nil))
		c.wait(20 * time.Second)
		c.equal("while both are stopping", c.snapshotData(), "1;1;")
		c.locked(func() { c.stopsHang = false })
		c.wait(time.Minute)
		c.equal("in the end", c.snapshotData()+" "+c.volume("shop_db"), "1;1; 1;1;2;2;")
	})
}

// markDatabase records what the node of shop_db reports about its image.
func (c *cluster) markDatabase() {
	for _, p := range c.store.View().VolumesOfClaim("shop_db") {
		next := *p
		next.Database = "PostgreSQL"
		next.PrivateTo = []string{"shop_db"}
		c.store.Put(&next)
	}
}

func TestRollbackKeepsWhatAWorkerMayHaveFetched(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.deploys(stackspec.RolledBack, stackOf("web:1", dbImage("converting")))
		c.contains(c.volume("shop_db"), "converting")
		c.contains(c.stackMessage(), `"shoal rollback --with-data --to 1 shop"`)
	})
}

func TestRollbackRestoresDataThatNoClientHasReached(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.markDatabase()
		c.deploys(stackspec.RolledBack, stackOf("web:1", dbImage("converting")))
		c.equal("data", c.volume("shop_db"), "1;1;")
		c.contains(c.trashedData(), "1;converting;")
		c.contains(c.stackMessage(), "the data was restored from snapshot before-", "in the trash")
	})
}

func TestRollbackKeepsDataThatMayHaveWrites(t *testing.T) {
	hostPort := func(c *appspec.Content) {
		c.Spec.Services[1].EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 5432, PublishMode: swarm.PortConfigPublishModeHost}}}
	}
	otherWriter := func(c *appspec.Content) {
		c.Spec.Services = append(c.Spec.Services, mounting(service("cron", "cron:c"), "shop_db"))
	}
	for name, tc := range map[string]struct {
		image string
		setup part
	}{
		"it has been ready":      {"broken", func(*appspec.Content) {}},
		"it has a host port":     {"converting", hostPort},
		"another writer has run": {"converting", otherWriter},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.deploys(stackspec.Deployed, stackOf("web:1", tc.setup))
				c.markDatabase()
				c.deploys(stackspec.RolledBack, stackOf("web:1", tc.setup, dbImage(tc.image)))
				c.contains(c.volume("shop_db"), tc.image)
				c.equal("trash", c.trashedData(), "")
				c.contains(c.stackMessage(), "snapshot before-", `"shoal rollback --with-data --to 1 shop"`)
			})
		})
	}
}

func TestStackRollbackWithData(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.refused(shopStack+"/rollback?with-data=true", struct{}{}, "has no snapshot")
		c.deploys(stackspec.RolledBack, stackOf("broken", migrating("job:m")))
		c.equal("after the automatic rollback", c.volume("shop_db"), "1;m;")
		c.starts()

		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack+"/rollback?with-data=true", struct{}{}, &plan))
		c.contains(fmt.Sprint(plan.RollbackTo, plan.Snapshots), "1 [snapshot before-")
		c.equal("phase", string(get[stackspec.Stack](c, shopStack).Phase), string(stackspec.RollingBack))
		c.refused(shopStack, stackOf("web:3"), "is being restored")
		c.wait(3 * time.Second)
		c.elect()
		c.until("the rollback", func() bool { return c.store.View().Stack("shop").Phase != stackspec.RollingBack })
		c.equal("result", string(c.store.View().Stack("shop").Phase)+" "+c.volume("shop_db")+" "+c.trashedData(), "rolled back 1;1; 1;m;")
		c.equal("containers", c.starts(), "db=db:1 web=web:1")

		c.deploys(stackspec.Deployed, stackOf("web:2", migrating("job:m")))
		c.equal("the same job again", c.snapshotData(), "1; 1;1;")
	})
}

func TestFailedRestoreOfAStackStartsNothing(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.deploys(stackspec.Deployed, stackOf("web:1", dbImage("db:2")))
		c.locked(func() { c.unwritable = ";" })
		c.changeStack("/rollback?with-data=true", struct{}{})
		c.wait(time.Minute)
		c.contains(c.stackMessage(), "no space", "stay stopped", "--with-data --to 1 shop")
		c.equal("data", c.volume("shop_db"), "1;2;")

		c.locked(func() { c.unwritable = "" })
		c.equal("retry", string(c.changeStack("/rollback?with-data=true&to=1", struct{}{}))+" "+c.volume("shop_db"), "rolled back 1;1;")
	})
}

func TestOnlyTheSnapshotBeforeAFailedChangeStays(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1", dbImage("db:0")))
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.deploys(stackspec.RolledBack, stackOf("web:1", dbImage("broken")))
		for i := 2; i < 6; i++ {
			c.deploys(stackspec.Deployed, stackOf("web:1", dbImage(fmt.Sprint("db:", i))))
		}
		c.equal("snapshots", c.snapshots(), "4")
		c.refused(shopStack+"/rollback?with-data=true&to=1", struct{}{}, "no longer has the snapshot with the data of revision 1")

		c.term.Stop()
		c.term = nil
		c.wait(8 * 24 * time.Hour)
		c.elect()
		c.wait(time.Minute)
		c.equal("after a week", c.snapshotData(), "0;1;")
	})
}

func TestChangeWithoutRoomForItsSnapshot(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.used = 40 << 30 })
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		for _, image := range []string{"db:2", "db:3"} {
			c.wait(5 * time.Minute)
			c.deploys(stackspec.Deployed, stackOf("web:1", dbImage(image)))
		}
		c.equal("with room for one", c.snapshotData(), "1;2;")

		c.wait(5 * time.Minute)
		c.deploys(stackspec.RolledBack, stackOf("web:1", dbImage("broken")))
		c.wait(5 * time.Minute)
		c.refused(shopStack, stackOf("web:1", dbImage("db:4")), "GiB needed, 20GiB available")
		c.contains(fmt.Sprint(c.updateDatabase("db:4")), "no room for the snapshot of volume shop_db", volumespec.LabelSnapshot+"=false")
		c.deploys(stackspec.Deployed, stackOf("web:1", dbImage("db:4"), func(c *appspec.Content) {
			c.Spec.Services[1].TaskTemplate.ContainerSpec.Labels = map[string]string{volumespec.LabelSnapshot: "false"}
		}))
	})
}

func TestRollbackNeedsNoRoom(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.used = 40 << 30 })
		c.deploys(stackspec.Deployed, stackOf("web:1", migrating("job:m")))
		c.wait(5 * time.Minute)
		bad := stackOf("broken", dbImage("db:2"), migrating("job:n"))
		bad.Atomic = false
		c.deploys(stackspec.Failed, bad)
		c.wait(5 * time.Minute)
		c.refused(shopStack+"/rollback?with-data=true", struct{}{}, "not enough space")
		c.equal("rollback", string(c.changeStack("/rollback", struct{}{}))+" "+c.snapshotData(), "rolled back 1;m;")
	})
}

func TestRestoredClusterRestoresNoSnapshotByItself(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.markDatabase()
		bad := stackOf("web:1", dbImage("converting"))
		bad.Atomic = false
		c.deploys(stackspec.Failed, bad)
		restored := *c.store.View().Cluster()
		restored.RestoredAt = time.Now()
		c.store.Put(&restored)
		c.equal("phase", string(c.changeStack("/rollback", struct{}{})), "rolled back")
		c.contains(c.volume("shop_db"), "converting")
	})
}

func TestUpgradeWithoutRoomIsRefusedBeforeItsHooks(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.used = 60 << 30 })
		c.succeeds("", c.deploy(chart("web:1", hook("check", "job", 0, appspec.OnTest))))
		c.wait(5 * time.Minute)
		c.succeeds("/test", appspec.Test{})
		c.refused(shop, c.deploy(chart("web:2", migration("job:m"))), "no room for the snapshot of volume shop_db")
		c.succeeds("", c.deploy(chart("web:2", hook("check", "job", 0, appspec.OnTest))))
	})
}

func TestFailedSnapshotLeavesTheWriterRunning(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.starts()
		c.locked(func() { c.unwritable = ";" })
		c.deploys(stackspec.RolledBack, stackOf("web:1", dbImage("db:2")))
		c.contains(c.stackMessage(), "the snapshot of volume shop_db before the change has failed", "no space")
		c.equal("containers", c.starts(), "")
	})
}

func TestNodeThatCannotCopyDelaysNoDeploy(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.lacksRsync = true })
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.wait(5 * time.Minute)
		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack, stackOf("web:1", dbImage("db:2")), &plan))
		c.contains(fmt.Sprint(plan.Warnings), "volume shop_db gets no snapshot", "rsync is not installed")
		c.wait(time.Minute)
		c.equal("data", c.volume("shop_db"), "1;2;")
	})
}

func TestDataThatIsFirstWrittenAtShutdownGetsASnapshot(t *testing.T) {
	run(t, func(c *cluster) {
		d := storing("shop_db", nil)
		c.post(shopStack, d)
		c.starts()
		c.locked(func() { c.stopsHang = true })
		containerOf(&d).Image = "db:2"
		c.post(shopStack, d)
		c.reportData(databaseImage())
		c.locked(func() { c.stopsHang = false })
		c.wait(time.Minute)
		c.equal("containers", c.starts(), "db=db:2")
		c.equal("snapshots", c.snapshots(), "1")
	})
}

func TestAPlanDoesNotWaitForASnapshot(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack+"?plan=true", stackOf("web:1", dbImage("db:2")), &plan))
		if warnings := strings.Join(plan.Warnings, "; "); strings.Contains(warnings, "incomplete") {
			c.t.Error(warnings)
		}
	})
}
