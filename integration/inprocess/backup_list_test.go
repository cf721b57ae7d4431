package inprocess

import "testing"

func TestADeployerListsTheBackupsOfItsVolumes(t *testing.T) {
	t.Parallel()
	manager := form(t, 1, 0).machines[0]
	team := manager.deployer(t, "team", "--stack shop")
	admin := manager.admin(t)
	const file = "services: {db: {image: 'web:1', volumes: ['data:/data'], deploy: {update_config: {monitor: 10ms}}}}\nvolumes: {data: {}}"
	team.must(team.deployLine("shop", file))
	admin.must(admin.deployLine("bank", file))
	admin.awaitText("backup ls", "bank_data")
	lacks(t, team.awaitText("backup ls", "shop_data"), "bank_data", "cluster state", "No repository")
}
