//go:build docker

package upgrade

import (
	"fmt"
	"path/filepath"
	"strings"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// routedStack has a site with a policy, a client that the policy keeps out, and a canary.
const routedStack = `services:
  site:
    image: "IMAGE"
    x-route: site.test:8080,tls=internal
    x-allow: []
  client:
    image: "IMAGE"
    deploy: {placement: {constraints: [node.role==worker]}}
  canary:
    image: "IMAGE"
    x-route: canary.test:8080,tls=off
    deploy: {update_config: {monitor: 1s, x-canary: {steps: [50%, manual], hold: 1s, min_requests: 0}}}
`

// routedUpgrade has the routes, the repository and the notification destination of an upgrade.
type routedUpgrade struct {
	*upgrade
	admin       harness.User
	certificate string
}

func newRoutedUpgrade(cluster *upgrade) *routedUpgrade {
	t := cluster.t
	manager := cluster.Host(1)
	u := &routedUpgrade{upgrade: cluster, admin: harness.User{Host: manager, Dir: t.TempDir()}}
	u.cli(u.released, manager, "stack deploy --resolve-image never -c - routed", strings.ReplaceAll(routedStack, "IMAGE", harness.Image))
	u.cli(u.released, manager, "service update -d --no-resolve-image --env-add VERSION=2 routed_canary")
	u.cli(u.released, manager, "volume repository create offsite --password-secret password --repo "+filepath.Join(u.admin.Dir, "repository"))
	u.StartWebhook(t).Add(t, manager)
	u.awaitRoute(manager, "canary.test", "version 2")
	u.certificate = u.siteCertificate(manager)
	return u
}

// checkUnchanged verifies the certificate, the policy, and that the canary is still paused.
func (u *routedUpgrade) checkUnchanged() {
	t := u.t
	t.Helper()
	for _, h := range u.Hosts() {
		if u.siteCertificate(h) != u.certificate {
			t.Errorf("%s serves another certificate", h.Name)
		}
		u.awaitRoute(h, "canary.test", "version 1")
		u.awaitRoute(h, "canary.test", "version 2")
	}
	if u.TaskNamespace(t, u.worker, "routed_client").Accepts(harness.At(u.VIP(t, "routed_site", "routed_default"), 8080)) {
		t.Error("the policy of the site is not enforced")
	}
}

// checkChanges uses the repository and the destination, ends the canary, and adds a route to a closed port.
func (u *routedUpgrade) checkChanges() {
	t := u.t
	manager := u.admin.Host
	u.CreateService(t, "misrouted", "--route misrouted.test:9999,tls=off")
	harness.AwaitOutput(t, manager, "why misrouted", "waiting for route port 9999")
	u.admin.Expect(t, "shoal service rm misrouted && shoal volume repository ls", 0, "offsite")
	u.admin.Expect(t, "shoal notify test webhook", 0)
	u.admin.Expect(t, "shoal service promote --full routed_canary", 0)
	u.awaitRoute(manager, "canary.test", "version 2")
	u.admin.Expect(t, "shoal service rollback routed_canary", 0)
	u.awaitRoute(manager, "canary.test", "version 1")
}

// siteCertificate fetches the page of site.test through a host, and returns the certificates that came with it.
func (u *routedUpgrade) siteCertificate(h *lab.Host) (certificates string) {
	u.t.Helper()
	harness.WaitFor(u.t, "site.test through "+h.Name, func() (string, bool) {
		var err error
		certificates, err = h.Run(u.t.Context(), "curl", "-fksS", "-m", "5", "-o", "/dev/null", "-w", "%{certs}",
			"--resolve", "site.test:443:127.0.0.1", "https://site.test/")
		return fmt.Sprint(certificates, err), err == nil && strings.Contains(certificates, "BEGIN CERTIFICATE")
	})
	return certificates
}
