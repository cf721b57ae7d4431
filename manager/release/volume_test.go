package release_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/volumespec"
)

func (c *cluster) snapshots() string {
	return fmt.Sprint(len(slices.Collect(c.store.View().VolumeSnapshots(""))))
}

func TestRollbackWithData(t *testing.T) {
	run(t, func(c *cluster) {
		deleted := func(c *appspec.Content) { c.Spec.Claims[0].OnDelete = volumespec.Delete }
		c.succeeds("", c.deploy(chart("web:1", migration("job:m"), deleted)))
		c.equal("volumes", fmt.Sprint(c.start("", c.deploy(chart("web:2", migration("broken"), deleted), snapshot)).Volumes), "[shop_db]")
		c.contains(c.finish().Error, "hook shop_migrate")
		c.equal("data after the automatic rollback", c.volume("shop_db"), "1;m;broken;")

		c.start("/rollback", appspec.Rollback{WithData: true})
		c.equal("error", c.finish(c.electOnce(3)).Error, "")
		c.equal("data", c.volume("shop_db"), "1;m;1;")
		c.equal("history", c.history(), "1:superseded 2:failed 3:superseded 4:deployed")
		c.equal("on_delete", c.store.View().VolumeClaim("shop_db").Spec.OnDelete, volumespec.Delete)
	})
}

func (c *cluster) electOnce(after int) func() {
	return func() {
		if after--; after == 0 {
			c.elect()
		}
	}
}

func TestNoVersionRunsOnTheDataOfAnother(t *testing.T) {
	run(t, func(c *cluster) {
		version := func(image string, size int64) part {
			return func(c *appspec.Content) {
				c.Spec.Services[1].TaskTemplate.ContainerSpec.Image, c.Spec.Claims[0].Size = image, size
			}
		}
		c.succeeds("", c.deploy(chart("web:1", version("db:1", 1<<30))))
		c.succeeds("", c.deploy(chart("web:2", version("db:2", 2<<30)), snapshot))
		c.equal("data after the upgrade", c.volume("shop_db"), "1;2;")
		c.succeeds("/rollback", appspec.Rollback{To: 1, WithData: true})
		c.equal("data after the rollback", c.volume("shop_db"), "1;1;")
	})
}

func TestFailedSnapshotStopsTheUpgrade(t *testing.T) {
	run(t, func(c *cluster) {
		parts := []part{database("cache", "redis:r"), hook("undo", "job", 0, appspec.PreRollback)}
		c.succeeds("", c.deploy(chart("web:1", parts...)))
		c.starts()
		c.locked(func() { c.unwritable = "r;" })
		c.fails("", c.deploy(chart("web:2", append(parts, migration("job"))...), snapshot), "snapshot volumes: volume shop_cache", "no space")
		c.equal("containers", c.starts(), "")
		c.equal("snapshots", c.snapshots(), "0")
		c.refused(shop+"/rollback", appspec.Rollback{WithData: true}, "has no snapshot")
	})
}

func TestFailedRestore(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1", database("cache", "redis:r"))))
		c.succeeds("", c.deploy(chart("web:2", database("cache", "redis:r"), migration("job:m")), snapshot))

		c.locked(func() { c.unwritable = ";" })
		c.fails("/rollback", appspec.Rollback{WithData: true}, "restore volumes")
		c.equal("when nothing was restored", c.services()+" "+c.volume("shop_db"), "cache=redis:r db=db:1 web=web:2 1;m;1;")

		c.locked(func() { c.unwritable = "r;" })
		c.fails("/rollback", appspec.Rollback{WithData: true}, "only shop_db could be restored", "stay stopped")
		c.equal("when some volumes were restored", c.services(), "")

		c.locked(func() { c.unwritable = ";" })
		c.fails("/rollback", appspec.Rollback{WithData: true}, "stay stopped")
		c.equal("after another failure", c.services(), "")

		c.locked(func() { c.unwritable = "" })
		c.succeeds("/rollback", appspec.Rollback{WithData: true})
		c.equal("after a retry", c.services()+" "+c.volume("shop_db"), "cache=redis:r db=db:1 web=web:1 1;1;")
	})
}

func TestUninstallNamesEachVolumeUnambiguously(t *testing.T) {
	run(t, func(c *cluster) {
		content := chart("web:1")
		content.Spec.Claims[0].Per, content.Spec.Services[1].Mode.Replicated = volumespec.PerReplica, &swarm.ReplicatedService{Replicas: new(uint64(2))}
		c.succeeds("", c.deploy(content))
		c.equal("volumes", fmt.Sprint(c.succeeds("/uninstall", appspec.Uninstall{}).Volumes), "[shop_db.1 shop_db.2]")
	})
}

func TestOldSnapshotsAreRemoved(t *testing.T) {
	run(t, func(c *cluster) {
		for i := range appspec.MaxSnapshots + 2 {
			c.succeeds("", c.deploy(chart(fmt.Sprint("web:", i)), snapshot))
		}
		c.equal("snapshots", c.snapshots(), fmt.Sprint(appspec.MaxSnapshots))
		c.succeeds("", c.deploy(chart("web:9"), func(d *appspec.Deploy) { d.HistoryMax = 1 }))
		c.equal("with the shortest history", c.snapshots()+" "+c.history(), "1 4:superseded 6:deployed")
	})
}

func TestRollbackAfterAnUninstallUndeletesItsVolumes(t *testing.T) {
	run(t, func(c *cluster) {
		content := chart("web:1")
		content.Spec.Claims[0].OnDelete = volumespec.Delete
		c.succeeds("", c.deploy(content))
		result := c.succeeds("/uninstall", appspec.Uninstall{KeepHistory: true})
		c.contains(fmt.Sprint(result.Volumes, result.Warnings), "[] [volumes with on_delete: delete go to the trash: shop_db;")
		c.wait(time.Minute)
		c.equal("volumes in the trash", fmt.Sprint(len(get[[]volumespec.Volume](c, "/shoal/v1/volumes?trash=true"))), "1")
		c.succeeds("/rollback", appspec.Rollback{})
		c.equal("data", c.volume("shop_db"), "1;1;")
	})
}

func TestRollbackWithDataUndeletesItsVolumes(t *testing.T) {
	run(t, func(c *cluster) {
		content := chart("web:1")
		content.Spec.Claims[0].OnDelete = volumespec.Delete
		c.succeeds("", c.deploy(content))
		without := chart("web:2")
		without.Spec.Claims, without.Spec.Services = nil, without.Spec.Services[:1]
		without.Spec.Services[0].DependsOn = nil
		c.succeeds("", c.deploy(without, snapshot))
		c.wait(time.Minute)
		c.equal("volumes in the trash", fmt.Sprint(len(get[[]volumespec.Volume](c, "/shoal/v1/volumes?trash=true"))), "1")
		c.succeeds("/rollback", appspec.Rollback{To: 1, WithData: true})
		c.equal("data", c.volume("shop_db"), "1;1;")
	})
}
