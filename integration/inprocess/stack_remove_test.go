package inprocess

import (
	"testing"
)

func TestStacksThatUseEachOtherAreRemovedInAnyOrder(t *testing.T) {
	t.Parallel()
	const (
		owner = `services: {web: {image: "web:1", deploy: {update_config: {monitor: 10ms}}}}`
		guest = owner + "\nnetworks: {default: {name: proxy_default, external: true}}"
	)
	c := form(t, 1, 0)
	admin := c.machines[0].admin(t)
	for _, order := range []string{"proxy shop", "shop proxy", "--volumes proxy nosuch shop"} {
		admin.must(admin.deployLine("proxy", owner))
		admin.must(admin.deployLine("shop", guest))
		admin.must("stack rm --wait-timeout 1m "+order, "stack proxy: removed", "stack shop: removed")
	}

	admin.must(admin.deployLine("proxy", owner))
	admin.must(admin.deployLine("shop", guest))
	admin.refused("stack rm --wait-timeout 1s proxy nosuch", "the removal continues")
}
