//go:build docker

package upgrade

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"shoal/integration/harness"
)

// vault is a release of testdata/vault, a chart of manifests whose policy closes the port of a pod's second container.
type vault struct {
	*statefulUpgrade
	chart      string
	passwords  string
	containers string
}

// installVault does not wait for the release; record does.
func (u *statefulUpgrade) installVault() *vault {
	chart, err := filepath.Abs("testdata/vault")
	harness.Must(u.t, err)
	u.run("app install vault -d --resolve-image never " + chart)
	return &vault{statefulUpgrade: u, chart: chart}
}

func (v *vault) record() {
	harness.WaitFor(v.t, "the release to be deployed", func() (string, bool) {
		out := v.run("app status vault")
		return out, strings.Contains(out, "deployed")
	})
	v.passwords, v.containers = v.servedPasswords(), v.runningContainers()
}

func (v *vault) client() harness.Namespace { return v.TaskNamespace(v.t, v.Host(3), "vault_client") }

func (v *vault) server(port int) string {
	return harness.At(v.VIP(v.t, "vault_server", "vault_default"), port)
}

func (v *vault) servedPasswords() (found string) {
	harness.WaitFor(v.t, "the page with both passwords", func() (string, bool) {
		page, err := v.client().Get(v.server(8080))
		found = regexp.MustCompile(`\w{16}/\w{16}`).FindString(page)
		return fmt.Sprint(page, err), found != ""
	})
	return found
}

func (v *vault) runningContainers() (list string) {
	for _, h := range v.Hosts()[1:3] {
		list += harness.OnHost(v.t, h, "docker inspect -f '{{.Name}} {{.State.StartedAt}}' $(docker ps -qf name=vault_) | sort")
	}
	return list
}

func (v *vault) checkPasswords() {
	v.t.Helper()
	if got := v.servedPasswords(); got != v.passwords {
		v.t.Errorf("the passwords changed from %s to %s", v.passwords, got)
	}
}

// checkUntouched verifies that the original containers run, and that the policy is enforced.
func (v *vault) checkUntouched() {
	v.t.Helper()
	v.checkPasswords()
	v.checkPolicy()
	if got := v.runningContainers(); got != v.containers {
		v.t.Errorf("the containers changed from\n%s\nto\n%s", v.containers, got)
	}
}

func (v *vault) checkPolicy() {
	v.t.Helper()
	harness.Contains(v.t, v.run("exec vault_server /bin/web get http://127.0.0.1:8081/"), "hello")
	if v.client().Accepts(v.server(8081)) {
		v.t.Error("the policy of the chart is not enforced")
	}
}

// checkUpgrade verifies that the next upgrade of the chart keeps the generated passwords and the policy.
func (v *vault) checkUpgrade() {
	v.run("app upgrade vault --resolve-image never " + v.chart)
	v.checkPasswords()
	v.checkPolicy()
}
