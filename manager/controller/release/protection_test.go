package release_test

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/controller/release"
	"shoal/raftstore/state"
)

func TestOnlyASuccessfulDeployRemovesAProtection(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.failing = []string{"web:2"} })
		deploy := func(n int, standby *volumespec.Standby, atomic bool) stackspec.Deploy {
			d := stackspec.Deploy{Spec: numbered(n), Atomic: atomic}
			d.Spec.Claims = []volumespec.Claim{{Name: "shop_data", Standby: standby}}
			return d
		}
		check := func(after string, want bool) {
			if got := c.store.View().VolumeClaim("shop_data").Spec.Standby != nil; got != want {
				c.t.Fatalf("after %s, has a standby: %t", after, got)
			}
		}
		c.changeStack("", deploy(1, &volumespec.Standby{Every: time.Hour}, true))
		c.changeStack("", deploy(2, nil, true))
		check("an automatic rollback", true)
		c.changeStack("", deploy(2, nil, false))
		c.changeStack("/rollback", struct{}{})
		check("a manual rollback", true)

		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack, deploy(3, nil, true), &plan))
		c.contains(strings.Join(plan.Warnings, "\n"), "lacks them: standby")
		c.wait(time.Minute)
		c.changeStack("", deploy(2, nil, true))
		check("a successful deploy and a failed one", false)
	})
}

func TestEarlierClientsKeepFailover(t *testing.T) {
	run(t, func(c *cluster) {
		known := volumespec.Claim{Name: "data", Standby: &volumespec.Standby{Every: time.Minute}}
		stored := &state.VolumeClaim{ID: "id", Spec: known}
		stored.Spec.Failover = &volumespec.Failover{After: time.Minute, MaxLoss: time.Hour}
		c.store.Put(stored)
		path := func() string {
			return "/shoal/v1/volume-claims/data?version=" + c.store.View().VolumeClaim("data").Version.String()
		}
		c.post(path(), known)
		c.refused(path(), volumespec.Claim{Name: "data"}, "failover requires a standby")
		c.post(path()+"&full=true", volumespec.Claim{Name: "data"})
	})
}

// protectionsOf returns the keys that a claim has.
func (c *cluster) protectionsOf(name string) string {
	spec := c.store.View().VolumeClaim(name).Spec
	has := map[string]bool{
		"backup": spec.Backup != nil, "failover": spec.Failover != nil, "quiesce": spec.Quiesce != nil,
		"snapshots": spec.Snapshots != nil, "standby": spec.Standby != nil,
	}
	maps.DeleteFunc(has, func(_ string, isSet bool) bool { return !isSet })
	return strings.Join(slices.Sorted(maps.Keys(has)), " ")
}

// updateClaim does what "volume update" does.
func (c *cluster) updateClaim(name string, change func(*volumespec.Claim)) {
	claim := c.store.View().VolumeClaim(name)
	spec := claim.Spec
	change(&spec)
	c.post("/shoal/v1/volume-claims/"+name+"?full=true&version="+claim.Version.String(), spec)
}

func hourlySnapshots(c *volumespec.Claim) {
	c.Snapshots = &volumespec.Schedule{Every: time.Hour, Keep: 1}
}

func hourlyStandby(c *volumespec.Claim) { c.Standby = &volumespec.Standby{Every: time.Hour} }

func protectedChart(image string, protections ...func(*volumespec.Claim)) appspec.Content {
	content := chart(image)
	for _, protect := range protections {
		protect(&content.Spec.Claims[0])
	}
	return content
}

func TestUpgradeKeepsTheProtectionsOfAnOperator(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(protectedChart("web:1", hourlySnapshots)))
		c.updateClaim("shop_db", func(claim *volumespec.Claim) {
			hourlyStandby(claim)
			claim.Quiesce = &volumespec.Quiesce{Pre: []string{"sync"}}
		})
		result := c.succeeds("", c.deploy(protectedChart("web:2", hourlySnapshots)))
		c.equal("after an upgrade", c.protectionsOf("shop_db"), "quiesce snapshots standby")
		c.equal("warnings", strings.Join(result.Plan.Warnings, "\n"), "")

		result = c.succeeds("", c.deploy(chart("web:3")))
		c.equal("after the chart has dropped its own", c.protectionsOf("shop_db"), "quiesce standby")
		c.contains(strings.Join(result.Plan.Warnings, "\n"), "lacks them: snapshots;")

		c.succeeds("", c.deploy(protectedChart("web:3", hourlySnapshots)))
		c.updateClaim("shop_db", func(claim *volumespec.Claim) { claim.Snapshots = &volumespec.Schedule{Every: time.Hour, Keep: 9} })
		result = c.succeeds("", c.deploy(chart("web:3")))
		c.equal("after the chart has dropped what an operator had changed", c.protectionsOf("shop_db"), "quiesce snapshots standby")
		c.contains(strings.Join(result.Plan.Warnings, "\n"), `"shoal volume update --snapshot-every 0 shop_db"`)
	})
}

func TestUpgradeKeepsTheRetentionOfAnOperator(t *testing.T) {
	run(t, func(c *cluster) {
		keeping := func(n int) func(*volumespec.Claim) {
			return func(claim *volumespec.Claim) { claim.Snapshots = &volumespec.Schedule{Every: time.Hour, Keep: n} }
		}
		kept := func() string { return strconv.Itoa(c.store.View().VolumeClaim("shop_db").Spec.Snapshots.Keep) }
		c.succeeds("", c.deploy(protectedChart("web:1", keeping(5))))
		c.succeeds("", c.deploy(protectedChart("web:2", keeping(7))))
		c.equal("after the chart has changed it", kept(), "7")

		c.updateClaim("shop_db", keeping(30))
		result := c.succeeds("", c.deploy(protectedChart("web:3", keeping(7))))
		c.equal("after an upgrade", kept(), "30")
		c.contains(strings.Join(result.Plan.Warnings, "\n"), "unlike its files: snapshots;")
		v := c.store.View()
		if drift := release.Drift(v, v.Release("shop"), time.Now()); drift.Changed {
			t.Errorf("an upgrade would claim to overwrite it: %+v", drift.Actions)
		}
		c.succeeds("/rollback", appspec.Rollback{To: 1})
		c.equal("after a rollback", kept(), "30")

		result = c.succeeds("", c.deploy(protectedChart("web:3", keeping(9))))
		c.equal("after the chart has changed it too", kept(), "9")
		c.contains(strings.Join(result.Plan.Warnings, "\n"), "gets these settings from its changed files")
	})
}

func TestReleaseRollbackRemovesNoProtection(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.failing = []string{"web:bad"} })
		c.succeeds("", c.deploy(chart("web:1")))
		c.succeeds("", c.deploy(protectedChart("web:2", hourlySnapshots)))
		c.succeeds("/rollback", appspec.Rollback{To: 1})
		c.equal("after a rollback", c.protectionsOf("shop_db"), "snapshots")
		v := c.store.View()
		if drift := release.Drift(v, v.Release("shop"), time.Now()); drift.Changed {
			t.Errorf("the kept protection counts as a change by hand: %+v", drift.Actions)
		}
		c.fails("", c.deploy(protectedChart("web:bad", hourlySnapshots, hourlyStandby)))
		c.equal("after an automatic rollback", c.protectionsOf("shop_db"), "snapshots standby")
		c.succeeds("", c.deploy(chart("web:3")))
		c.equal("after an upgrade without them", c.protectionsOf("shop_db"), "")
	})
}

func protectedStack(n int, protections ...func(*volumespec.Claim)) stackspec.Deploy {
	d := stackspec.Deploy{Spec: numbered(n), Atomic: true}
	d.Spec.Claims = []volumespec.Claim{{Name: "shop_data"}}
	for _, protect := range protections {
		protect(&d.Spec.Claims[0])
	}
	return d
}

func TestStackRollbackKeepsWhatTheFailedDeployAdded(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.failing = []string{"web:2"} })
		c.changeStack("", protectedStack(1, hourlyStandby))
		c.changeStack("", protectedStack(2, hourlySnapshots))
		c.equal("after the rollback", c.protectionsOf("shop_data"), "snapshots standby")
		c.changeStack("", protectedStack(3))
		c.equal("after a deploy without them", c.protectionsOf("shop_data"), "")
	})
}

func TestProtectionOfUnknownOriginIsKept(t *testing.T) {
	run(t, func(c *cluster) {
		c.changeStack("", protectedStack(1, hourlySnapshots, hourlyStandby))
		stored := *c.store.View().VolumeClaim("shop_data")
		stored.Declared = nil // as version 1.0.0 stores it
		c.store.Put(&stored)
		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack, protectedStack(1, hourlySnapshots), &plan))
		c.contains(strings.Join(plan.Warnings, "\n"), `"shoal volume update --standby-every 0 shop_data"`)
		c.wait(time.Minute)
		c.ok(c.request(http.MethodPost, shopStack, protectedStack(1, hourlySnapshots), &plan))
		if plan.Changed {
			t.Errorf("recording the origin changes the stack: %+v", plan.Actions)
		}
		c.changeStack("", protectedStack(1))
		c.equal("protections", c.protectionsOf("shop_data"), "standby")
	})
}

func TestFailoverOfAnOperatorKeepsItsStandby(t *testing.T) {
	run(t, func(c *cluster) {
		c.changeStack("", protectedStack(1, hourlyStandby))
		claim := *c.store.View().VolumeClaim("shop_data")
		claim.Spec.Failover = &volumespec.Failover{After: time.Minute, MaxLoss: 3 * time.Hour}
		c.store.Put(&claim)
		daily := func(c *volumespec.Claim) { c.Standby = &volumespec.Standby{Every: 24 * time.Hour} }
		c.refused(shopStack, protectedStack(1, daily), "conflict with the failover that it has")
		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack, protectedStack(1), &plan))
		c.equal("protections", c.protectionsOf("shop_data"), "failover standby")
		c.contains(strings.Join(plan.Warnings, "\n"), "--failover none --standby-every 0 shop_data")
	})
}
