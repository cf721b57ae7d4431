package release_test

import (
	"net/http"
	"testing"

	"shoal/api/appspec"
)

func TestAChangedAliasStartsNoServiceOnEmptyVolumes(t *testing.T) {
	run(t, func(c *cluster) {
		cache, renamed := database("cache", "redis:1"), database("store", "redis:2")
		c.succeeds("", c.deploy(chart("web:1", cache)))
		c.refused(shop, c.deploy(chart("web:1", renamed)), `empty volume shop_store instead of shop_cache`)

		c.ok(c.request(http.MethodDelete, "/services/shop_cache", nil, nil))
		c.succeeds("", c.deploy(chart("web:1", renamed)))
		c.succeeds("", c.deploy(chart("web:1", cache))) // its volume still has the data
	})
}

func TestUpgradesThatResembleAChangedAlias(t *testing.T) {
	onTheSameVolume := func(content *appspec.Content) {
		database("cache", "redis:1")(content)
		content.Spec.Services[len(content.Spec.Services)-1].Name = "shop_store"
	}
	for name, parts := range map[string][]part{
		"a second instance":   {database("cache", "redis:1"), database("queue", "redis:1")},
		"another program":     {database("store", "valkey:1")},
		"only a new name":     {onTheSameVolume},
		"its subchart is off": {},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.succeeds("", c.deploy(chart("web:1", database("cache", "redis:1"))))
				c.succeeds("", c.deploy(chart("web:1", parts...)))
			})
		})
	}
}
