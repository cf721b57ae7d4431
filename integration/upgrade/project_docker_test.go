//go:build docker

package upgrade

import (
	"fmt"
	"strings"

	"shoal/integration/harness"
)

// projectStack keeps its data beside its compose file. It is deployed from h1, which stands for a laptop.
const projectStack = `services:
  db:
    image: %q
    environment: [VERSION=%s]
    volumes: ["./data:/data"]
    deploy: {update_config: {monitor: 100ms}, placement: {constraints: [node.hostname != h1]}}
`

// createProject gives each host its own /srv, and lets the release deploy from a checkout there.
func (u *statefulUpgrade) createProject() {
	for _, h := range u.Hosts() {
		harness.OnHost(u.t, h, "mkdir -p %s/srv && mount --bind %[1]s/srv /srv", h.Dir)
	}
	u.deployProject("/srv/first", "1")
	u.write("project_db", "in the first checkout")
}

// deployProject deploys from a checkout, and verifies that its version runs.
func (u *statefulUpgrade) deployProject(checkout, version string) {
	u.t.Helper()
	file := checkout + "/compose.yaml"
	_, err := u.via.RunInput(u.t.Context(), fmt.Sprintf(projectStack, harness.Image, version), "install", "-D", "/dev/stdin", file)
	harness.Must(u.t, err)
	u.run("stack deploy --resolve-image never -c " + file + " project")
	if got := u.WebVersion(u.t, u.via, "project_db"); got != version {
		u.t.Fatalf("version %s runs after the deploy from %s", got, checkout)
	}
}

// checkProjectDirectory verifies that the release's ./data is tracked, and stays with its stack when the checkout changes.
func (u *statefulUpgrade) checkProjectDirectory() {
	harness.WaitFor(u.t, "the directory to be tracked", func() (string, bool) {
		out := u.run("volume ls")
		return out, strings.Contains(out, "srv-first-data-")
	})
	u.deployProject("/srv/second", "2")
	u.checkData()
	u.write("project_db", "from the second checkout")
	u.deployProject("/srv/first", "3")
	u.checkData()
}
