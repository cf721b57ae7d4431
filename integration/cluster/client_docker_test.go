//go:build docker

package cluster

import (
	"fmt"
	"strings"
	"testing"

	"shoal/integration/harness"
)

// clientFailover logs in with three addresses. The first manager is demoted while a deploy
// waits on it, and then hangs.
func clientFailover(t *testing.T, s *harness.Site) {
	first, admin := s.Host(1), s.Host(2)
	user := harness.User{Host: admin, Dir: t.TempDir()}
	hosts := fmt.Sprintf("tcp://%s:2377,tcp://%s:2377,tcp://%s:2377", first.Addr, admin.Addr, s.Host(3).Addr)
	prelude := fmt.Sprintf(`ci() { DOCKER_CONFIG=$PWD/config SHOAL_HOST=%s %q "$@"; }; `, hosts, harness.ShoalBin(t))
	user.Expect(t, prelude+"shoal token create -q --role deployer --stack ci ci | ci login && stat -c %a config/*", 0, "Logged in as ci", "600")

	// The deploy cannot converge before the demotion.
	const file = `services: {app: {image: "web:1", deploy: {update_config: {monitor: 1s}, placement: {constraints: [node.labels.ci==1]}}}}`
	user.Expect(t, prelude+`echo '`+file+`' >compose.yaml; ci stack deploy --resolve-image never --wait-timeout 2m ci & deploy=$!
		await() { for i in $(seq 600); do eval "$1" >/dev/null 2>&1 && return; sleep 0.1; done; exit 1; }
		await "shoal service inspect ci_app"; shoal node demote h1; await "! ci -H `+strings.Split(hosts, ",")[0]+` node ls"
		shoal node update --label-add ci=1 h4; wait $deploy`, 0)

	harness.Must(t, first.Daemon().Pause())
	user.Expect(t, prelude+"ci exec ci_app.1 /bin/web echo", 0)
	harness.Must(t, first.Daemon().Resume())
	user.Expect(t, prelude+"ci stack rm ci && ci logout && ci stack ls", 1, "Logged out", "SHOAL_TOKEN")
}
