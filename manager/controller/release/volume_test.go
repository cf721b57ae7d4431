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
		c.fails("", c.deploy(chart("web:2", migration("broken"), deleted)),
			"hook shop_migrate", "of volume shop_db and discard later writes", `"shoal app rollback --with-data shop"`)
		c.equal("snapshot in the history", fmt.Sprint(get[appspec.Release](c, shop).History[0].Snapshot != nil), "true")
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
		c.succeeds("", c.deploy(chart("web:2", version("db:2", 2<<30))))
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
		c.fails("", c.deploy(chart("web:2", append(parts, hook("migrate", "job", 0, appspec.PreUpgrade))...)), "the snapshot of volume", "no space")
		c.equal("containers", c.starts(), "undo=job")
	})
}

func TestFailedRestore(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1", database("cache", "redis:r"))))
		c.succeeds("", c.deploy(chart("web:2", database("cache", "redis:r"), migration("job:m"), hook("first", "job", -1, appspec.PreUpgrade))))
		c.starts()
		c.locked(func() { c.unwritable = ";" })
		c.fails("/rollback", appspec.Rollback{WithData: true}, "cannot restore the data", "stay stopped", `"shoal rollback --with-data --to 1 shop"`)
		c.equal("when nothing was restored", c.starts()+c.serving()+c.volume("shop_db"), "1;m;")

		c.locked(func() { c.unwritable = "r;" })
		c.fails("/rollback", appspec.Rollback{WithData: true}, "volume shop_cache", "stay stopped")
		c.equal("when some volumes were restored", c.starts()+c.serving(), "")

		c.locked(func() { c.unwritable = "" })
		c.changeStack("/rollback?with-data=true&to=1", struct{}{})
		c.equal("error", c.finish().Error, "")
		c.equal("after a retry", c.services()+" "+c.serving()+" "+c.volume("shop_db"), "cache=redis:r db=db:1 web=web:1 web:1 1;1;")
		c.equal("history", c.history(), "1:superseded 2:superseded 3:failed 4:failed 5:deployed")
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
		hook("dump", "job", 0, appspec.PreUpgrade)(&without)
		c.succeeds("", c.deploy(without))
		c.wait(time.Minute)
		c.equal("volumes in the trash", fmt.Sprint(len(get[[]volumespec.Volume](c, "/shoal/v1/volumes?trash=true"))), "1")
		c.succeeds("/rollback", appspec.Rollback{To: 1, WithData: true})
		c.equal("data", c.volume("shop_db"), "1;1;")
	})
}
