package release_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func TestOnlyASuccessfulDeployRemovesAProtection(t *testing.T) {
	run(t, func(c *cluster) {
		c.finalize()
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
		c.finalize()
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
