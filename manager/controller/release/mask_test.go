package release_test

import (
	"testing"

	"shoal/api/appspec"
	"shoal/core/specdiff"
)

func TestMasksHideNoNames(t *testing.T) {
	run(t, func(c *cluster) {
		content := chart("broken")
		content.Sensitive = []string{"shop", "db", "shop_web_2024"}
		c.fails("", c.deploy(content), "service shop_web")
		mask := specdiff.NewReleaseMasker(get[appspec.Lookup](c, shop+"/lookup"))
		c.equal("text", mask.Text("shop_db: shop, db, shop_web_2024"), "shop_db: (hidden), (hidden), (hidden)")
	})
}
