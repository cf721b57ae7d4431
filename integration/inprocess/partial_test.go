package inprocess

import (
	"strings"
	"testing"
)

func TestOneServiceIsDeployedAlone(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	const settings = "deploy: {update_config: {monitor: 10ms}}"
	deploy := func(flags, version string, services ...string) string {
		content := "services:\n"
		for _, name := range services {
			content += "  " + name + ": {image: 'web:1', hostname: " + version + ", " + settings + "}\n"
		}
		return strings.Replace(admin.deployLine("shop", content), " -c ", " "+flags+" -c ", 1)
	}
	const list = "service inspect --format {{.Spec.Name}}={{.Spec.TaskTemplate.ContainerSpec.Hostname}} shop_api shop_web"
	admin.must(deploy("", "v1", "api", "old", "web"))

	admin.refused(deploy("--service wbe", "v2", "api", "web"), "--service wbe", "use one of api, web")
	admin.refused(deploy("--service web --prune", "v2", "api", "web"), "pass only one of them")
	admin.must(deploy("--service web", "v2", "api", "web"))
	admin.must(list+" shop_old", "shop_api=v1", "shop_old=v1", "shop_web=v2")
	admin.refused("env set shop A=1", "cannot be deployed from its stored files")

	admin.must(deploy("", "v2", "api", "web"))
	admin.must(list, "shop_api=v2", "shop_web=v2")
	lacks(t, admin.must("stack services shop"), "shop_old")
	admin.must("rollback shop")
	admin.must(list+" shop_old", "shop_api=v1", "shop_old=v1", "shop_web=v2")
}
