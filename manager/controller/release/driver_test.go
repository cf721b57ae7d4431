package release_test

import (
	"testing"

	"shoal/api"
	"shoal/api/runspec"
)

func TestOneOffOfADriverIsNoDriver(t *testing.T) {
	run(t, func(c *cluster) {
		c.upgradeNodes()
		content := chart("endless")
		content.Spec.Services[0].Run = &runspec.Spec{CSI: &runspec.CSI{Name: "cloud", Roles: []runspec.CSIRole{runspec.CSIController}}}
		c.succeeds("", c.deploy(content))
		o := c.prepareOneOff("shop_web", api.OneOffRequest{})
		if driver := c.store.View().CSIOf(o.ServiceID, 1); driver != nil {
			t.Errorf("the task is the driver %+v", driver)
		}
	})
}
