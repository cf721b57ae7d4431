package release_test

import (
	"net/http"
	"testing"

	"shoal/api"
	"shoal/api/appspec"
)

func TestLookupFindsARotatedSecret(t *testing.T) {
	run(t, func(c *cluster) {
		found := func() string { return string(get[appspec.Lookup](c, shop+"/lookup").Secrets["shop_pw"]) }
		c.succeeds("", c.deploy(chart("web:1", password("shop_pw", "first"))))
		c.succeeds("", c.deploy(chart("web:1", password("shop_pw", "second"))))
		c.fails("", c.deploy(chart("web:2", migration("broken"), password("shop_pw", "failed")), notAtomic), "pre-upgrade hook")
		c.equal("after a failed upgrade", found(), "second")
		for _, value := range []string{"rotated", "first"} {
			c.ok(c.request(http.MethodPost, "/shoal/v1/secrets/shop_pw/set", api.ValueSetRequest{Data: []byte(value)}, nil))
			c.equal("after secret set", found(), value)
		}
	})
}
