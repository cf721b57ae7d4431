//go:build docker

package stack

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"shoal/integration/harness"
)

// pipeline deploys a build and a file from h2 to h3, with a token that has no grant.
func pipeline(t *testing.T, s *harness.Site) {
	runner := harness.User{Host: s.Host(2), Dir: t.TempDir()}
	harness.Must(t, os.CopyFS(runner.Dir, os.DirFS("testdata/pipeline")))
	token := strings.TrimSpace(harness.Shoal(t, s.Host(1), "token", "create", "-q", "--role", "deployer", "--stack", "piped", "pipeline"))
	prelude := fmt.Sprintf(`export DOCKER_HOST=unix://%s SHOAL_TOKEN=%s; shoal() { %q -H tcp://%s:2377 "$@"; }; `,
		runner.Host.DockerSocket(), token, harness.ShoalBin(t), s.Host(1).Addr)
	run := func(script string, code int, want ...string) string {
		t.Helper()
		return runner.Expect(t, prelude+script, code, want...)
	}
	const cat = "shoal exec piped_web.1 /bin/web cat "

	run("echo first >version; echo shipped >settings; shoal stack deploy --no-build piped", 1, "no built image to keep")
	run("DOCKER_HOST=unix://$PWD/none.sock shoal stack deploy piped", 1, "your own Docker Engine")
	upload := `curl -sS --cacert ca.pem -H "Authorization: Bearer $SHOAL_TOKEN" -d text https://%s:2377/shoal/v1/images/upload?name=web`
	run("shoal ca show >ca.pem && "+fmt.Sprintf(upload, s.Host(1).Addr), 0, "no complete image")
	run("MODE=rw shoal stack plan piped", 1, "compose.yaml:5", "add :ro")
	run("shoal stack deploy piped", 0, "uploading image")
	run("echo host >settings; "+cat+"/settings", 0, "shipped") // the hosts share this directory
	run("echo shipped >settings; echo second >version; shoal stack deploy --no-build piped", 0, "no changes")

	others := harness.Others(s.Hosts(), runner.Host)
	for _, h := range others {
		harness.EngineDocker(t, h, "tag", "web:1", "taken:1")
	}
	if out := run("IMAGE=taken:1 shoal stack deploy -q piped && "+cat+"/version", 0, "second"); strings.Contains(out, "COPY version") {
		t.Errorf("-q printed build steps:\n%s", out)
	}
	for _, h := range others {
		if harness.EngineDocker(t, h, "images", "-q", "taken:1") != harness.EngineDocker(t, h, "images", "-q", "web:1") {
			t.Errorf("the deploy replaced the image taken:1 on %s", h.Name)
		}
	}
	run("shoal stack rollback piped && "+cat+"/version", 0, "first")
	run("shoal stack rm --dry-run piped", 0, "Would remove service piped_web")
	const task = "$(shoal service ps -q -f desired-state=running piped_web)"
	for _, restart := range []string{"stack restart piped", "service restart piped_web"} {
		run(fmt.Sprintf(`old=%s; shoal %s && [ "$old" != "%[1]s" ]`, task, restart), 0)
	}
	run("shoal exec piped_web -- /bin/web cat /version && shoal ps piped", 0, "first", "piped_web.1")
	run("shoal events --since 1h --until 0s", 0, "service update", "piped_web")
	run("shoal stack rm piped", 0)
}
