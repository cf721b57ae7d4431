package volume_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

func broken(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = brokenImage }

func reclaimed() []volumespec.Claim {
	return []volumespec.Claim{{Name: "shop_data", Per: volumespec.PerReplica, OnScaleDown: volumespec.Delete, OnDelete: volumespec.Delete}}
}

func kv(replicas uint64) swarm.ServiceSpec {
	return spec("shop_kv", mounts("shop_data"), scale(replicas), onePerNode)
}

// emptyVolume mounts a cache, which may start empty in place of data.
func emptyVolume(name string) option {
	return mounts(name, volumespec.LabelOnNodeLoss, volumespec.Empty)
}

func frontend(options ...option) swarm.ServiceSpec {
	return spec("shop_api", append(options, mounts("shop_api"))...)
}

func TestFailedDeployReclaimsNothing(t *testing.T) {
	for name, services := range map[string][]swarm.ServiceSpec{
		"scale down": {frontend(broken), kv(1)},
		"prune":      {frontend(broken)},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.deploy(shop(reclaimed(), frontend(), kv(2)))
				c.deploy(shop(reclaimed(), services...))
				if phase := get[stackspec.Stack](c, "stacks/shop").Phase; phase != stackspec.Failed || len(c.trash()) > 0 {
					t.Errorf("the stack is %s, and the trash has %d volumes", phase, len(c.trash()))
				}
				services[0] = frontend()
				c.deploy(shop(reclaimed(), services...))
				if len(c.trash()) == 0 {
					t.Error("nothing was reclaimed after the deploy had succeeded")
				}
			})
		})
	}
}

func TestRollbackUndeletesVolumes(t *testing.T) {
	renamed := spec("shop_kv", emptyVolume("shop_other"), scale(2))
	for name, test := range map[string]struct {
		claims   []volumespec.Claim
		next     []swarm.ServiceSpec
		remove   string
		rollback string
	}{
		"scale down":         {reclaimed(), []swarm.ServiceSpec{frontend(), kv(1)}, "", "stacks/shop/rollback"},
		"prune":              {reclaimed(), []swarm.ServiceSpec{frontend()}, "", "stacks/shop/rollback"},
		"renamed volume":     {reclaimed(), []swarm.ServiceSpec{frontend(), renamed}, "shop_data", "stacks/shop/rollback"},
		"service scale down": {reclaimed(), []swarm.ServiceSpec{frontend(), kv(1)}, "", "services/shop_kv/rollback"},
		"plain volume":       {nil, []swarm.ServiceSpec{frontend(), kv(1)}, "shop_data@NODE", "stacks/shop/rollback"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.deploy(shop(test.claims, frontend()))
				c.deploy(shop(test.claims, frontend(), kv(2)))
				before := c.running("shop_kv")
				c.deploy(shop(test.claims, test.next...))
				if test.remove != "" {
					second := strings.Split(strings.Fields(before)[1], ":")[1]
					c.ok(c.delete("volumes/" + strings.Replace(test.remove, "NODE", second, 1)))
				}
				if len(c.trash()) == 0 {
					t.Fatal("the trash is empty")
				}
				c.ok(c.post(test.rollback, struct{}{}))
				c.wait(time.Minute)
				c.expect("shop_kv", before)
				if claimed := c.store.View().VolumeClaim("shop_data") != nil; claimed != (test.claims != nil) {
					t.Errorf("has a claim: %v", claimed)
				}
			})
		})
	}
}

func TestRollbackRefusesAPurgedVolume(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploy(shop(nil, kv(1)))
		c.deploy(shop(nil, spec("shop_kv", emptyVolume("shop_other"))))
		c.ok(c.delete("volumes/shop_data?purge=true"))
		c.refused(c.post("services/shop_kv/rollback", struct{}{}), "volume shop_data no longer exists")
		c.refused(c.post("stacks/shop/rollback", struct{}{}), "shoal volume create --label com.docker.stack.namespace=shop shop_data")
		c.ok(c.post("volume-claims", volumespec.Claim{Name: "shop_data"}))
		c.ok(c.post("stacks/shop/rollback", struct{}{}))
		if got := c.running("shop_kv"); !strings.HasSuffix(got, ":3") {
			t.Errorf("runs as %q, want a third volume", got)
		}
	})
}

func TestPlanNamesEmptyVolumes(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploy(shop(reclaimed(), frontend(), kv(1)))
		d := shop(reclaimed(), spec("shop_api", emptyVolume("shop_renamed")), kv(2))
		d.Plan = true
		plan := c.deploy(d)
		if want := []string{"shop_data.2", "shop_renamed"}; !slices.Equal(plan.EmptyVolumes, want) {
			t.Errorf("got %q, want %q", plan.EmptyVolumes, want)
		}
	})
}

func TestRollbackWarnsOfAReplicaWhoseVolumeHasExpired(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploy(shop(reclaimed(), kv(2)))
		c.deploy(shop(reclaimed(), kv(1)))
		c.ok(c.delete("volumes/shop_data.2?purge=true"))
		var plan stackspec.Plan
		c.ok(c.request("POST", "/shoal/v1/stacks/shop/rollback", struct{}{}, &plan))
		if len(plan.Warnings) != 1 || !strings.Contains(plan.Warnings[0], "some replicas of service shop_kv start empty") {
			t.Errorf("warnings: %q", plan.Warnings)
		}
	})
}

func TestRemovedReplicasCanAllBeRecovered(t *testing.T) {
	run(t, func(c *cluster) {
		claim := volumespec.Claim{Name: "data", Per: volumespec.PerReplica}
		c.claim(claim)
		c.create("db", mounts("data"), scale(2))
		c.remove("db")
		c.ok(c.delete("volumes/data.1"))
		c.ok(c.delete("volumes/data.2"))
		c.refused(c.post("volumes/data/undelete", volumespec.Undelete{}), "(replica 2, removed)")

		warnings := strings.Join(c.create("db", mounts("data"), scale(2)), "\n")
		for _, v := range c.trash() {
			if want := "shoal volume undelete " + v.ID + " --as data-old-" + v.Replica; !strings.Contains(warnings, want) {
				t.Errorf("the warnings lack %q: %s", want, warnings)
			}
		}
		c.refused(c.post("volumes/data.2/undelete", volumespec.Undelete{As: "data.2"}), "shoal volume rebind NAME --to data.2")
		c.ok(c.post("volumes/data.2/undelete", volumespec.Undelete{As: "data-old-2"}))

		// A volume with the name of a replica must not be the one that the suggested command empties.
		c.locked(func() { c.put(address{"h1", "/srv/saved"}) })
		c.ok(c.post("volumes", volumespec.Register{Name: "data.1", Node: "h1", Path: "/srv/saved"}))
		c.refused(c.post("volumes/data.1/rebind", volumespec.Rebind{To: "data.1"}), "shoal volume rebind data@")
	})
}
