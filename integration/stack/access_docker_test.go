//go:build docker

package stack

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
)

// teams has a deployer and a viewer of the stack "team" work beside the stack bank, with
// shoal and a token, and with docker and a certificate.
func teams(t *testing.T, s *harness.Site) {
	began := time.Now().UTC().Format(time.RFC3339)
	admin := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.CopyFS(admin.Dir, os.DirFS("testdata/access")))
	const deploy = "shoal stack deploy --resolve-image never "
	admin.Expect(t, deploy+"-c stack.yaml bank", 0)
	token := strings.TrimSpace(admin.Expect(t, "shoal token create -q --role deployer --stack team ci", 0))
	admin.Expect(t, "shoal certificate --role viewer --stack team support", 0)
	prelude := fmt.Sprintf(`ci() { SHOAL_TOKEN=%s %q -H tcp://%s:2377 "$@"; }; `, token, harness.ShoalBin(t), s.Host(1).Addr) +
		fmt.Sprintf(`support() { DOCKER_CERT_PATH=support docker --tlsverify -H tcp://%s:2377 "$@"; }; `, s.Host(1).Addr)
	// user also checks that nothing about the other stack is printed.
	user := func(script string, code int, want ...string) string {
		t.Helper()
		out := admin.Expect(t, prelude+script, code, want...)
		if strings.Contains(out, "bank") && !strings.Contains(script, "bank") {
			t.Errorf("%s shows another stack:\n%s", script, out)
		}
		return out
	}

	user("ci stack deploy --resolve-image never -c stack.yaml team", 0)
	user("ci stack deploy --resolve-image never -c stack.yaml bank", 1, "stack bank is out of scope")
	user("ci stack plan --resolve-image never -c root.yaml team", 1, "grant host-binds", "grant privileged", "grant capabilities")
	user("ci service update -d --secret-add bank_key team_web", 1, "bank_key")
	user("ci service update -d --mount-add src=bank_data,dst=/x team_web", 1, "grant volume:bank_data")
	user("ci service rm bank_web", 1, "not found")
	user("ci node update --availability drain h2", 1, "requires the role admin")
	user("ci service scale team_web=3", 0)
	user("ci exec team_web.1 /bin/web cat /run/secrets/key", 0, "services:")
	user("ci exec --privileged team_web.1 /bin/web echo", 1, "grant privileged")
	user("ci exec bank_web.1 /bin/web echo", 1)
	user("ci stack ls && ci node ps h1 h2 h3 && ci secret ls && ci network ls && ci volume ls && ci service top && ci why team_web && ci why h1 && ci logs team_web", 0, "team_data", "team_key")

	seen := user("support service inspect team_web && support inspect --type task $(support service ps -q team_web) && support inspect --type container team_web.1 && support ps --no-trunc", 0, "PASSWORD=(hidden)")
	if strings.Contains(seen, "hunter2") {
		t.Errorf("a viewer sees the environment:\n%s", seen)
	}
	user("support ps && support volume ls && support service ls", 0, "team_web")
	// The engine keeps only 256 events, and other scenarios share it, so the container gets a new one.
	user("docker -H unix://"+s.Host(1).DockerSocket()+" top $(support ps -q | head -n 1)", 0)
	user("support events --since "+began+" --until $(($(date +%s) + 3))", 0, "service create", "container top")
	user("support service logs bank_web", 1)
	user("support exec team_web.1 /bin/web echo", 1, "requires the role deployer")
	user("support image ls", 1, "grant engine")

	user(fmt.Sprintf(`ci ca show >ca.pem && curl -sS --cacert ca.pem -H "Authorization: Bearer %s" https://%s:2377/services`, token, s.Host(1).Addr), 0, "team_web")
	user("ci network rm ingress", 1, "only an admin")
	user("(export SHOAL_TOKEN=$(shoal token create -q --role viewer ada); shoal service diff team_web); shoal token rm ada", 0, "deploy.replicas")

	user(`await() { for i in $(seq 600); do grep -q "$1" "$2" && return; sleep 0.1; done; exit 1; }
		(ci exec team_web.1 /bin/web talk 20 1; echo "exec ended $?") >terminal 2>&1 &
		ci logs -f --tail 0 team_web >log 2>&1 & logs=$!
		await xxx terminal; shoal token rm ci; await "exec ended" terminal; wait $logs; cat terminal log`, 0, "exec ended 1", "revoked")
	user("ci service ls", 1, "revoked")
	admin.Expect(t, "shoal audit", 0, "token ci (deployer)")
	admin.Expect(t, "shoal token rm support && shoal stack rm team bank && shoal volume rm $(shoal volume ls -q | grep -E '^(team|bank)_')", 0)
}
