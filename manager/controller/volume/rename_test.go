package volume_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

// shop returns a stack with these services.
func shop(claims []volumespec.Claim, services ...swarm.ServiceSpec) stackspec.Deploy {
	d := stackspec.Deploy{Prune: true, Spec: stackspec.Spec{Claims: claims}}
	for _, s := range services {
		d.Spec.Services = append(d.Spec.Services, stackspec.Service{ServiceSpec: s})
	}
	return d
}

func (c *cluster) deploy(d stackspec.Deploy) (plan stackspec.Plan) {
	c.t.Helper()
	c.ok(c.request(http.MethodPost, "/shoal/v1/stacks/shop", d, &plan))
	c.wait(2 * time.Minute)
	return plan
}

func TestRenamedServiceWaitsForItsOldTask(t *testing.T) {
	for name, test := range map[string]struct {
		claims []volumespec.Claim
		mount  option
	}{
		"plain volume":       {mount: mounts("shop_data")},
		"on_node_loss empty": {mount: mounts("shop_data", volumespec.LabelOnNodeLoss, volumespec.Empty)},
		"claim":              {[]volumespec.Claim{{Name: "shop_data"}}, mounts("shop_data")},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.locked(func() { c.stopTime = 20 * time.Second })
				c.deploy(shop(test.claims, spec("shop_db", test.mount)))
				before := c.running("shop_db")
				plan := c.deploy(shop(test.claims, spec("shop_store", test.mount)))
				c.expect("shop_store", before)
				if c.overlaps != 0 || len(plan.Warnings) > 0 {
					t.Errorf("%d tasks started beside the old one; warnings: %q", c.overlaps, plan.Warnings)
				}
			})
		})
	}
}

func TestReplicasOfARenamedServiceKeepTheirCopies(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploy(shop(nil, spec("shop_db", mounts("shop_data"), on("h3"))))
		c.deploy(shop(nil, spec("shop_db", mounts("shop_data"), scale(3))))
		before := c.running("shop_db")
		c.deploy(shop(nil, spec("shop_store", mounts("shop_data"), scale(3))))
		c.expect("shop_store", before)
	})
}
