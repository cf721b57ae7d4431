//go:build docker

package upgrade

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/raftstore/state"
)

// routedStack has a site with a policy, a canary, and a service that does not listen on the port of its route.
const routedStack = `services:
  site:
    image: "IMAGE"
    x-route: site.test:8080,tls=internal
    x-allow: []
    deploy: {mode: global}
  canary:
    image: "IMAGE"
    x-route: canary.test:8080,tls=off
    deploy: {update_config: {monitor: 1s, x-canary: {steps: [50%, manual], hold: 1s, min_requests: 0}}}
  misrouted:
    image: "IMAGE"
    ports: ["8080:8080"]
    x-route: misrouted.test:9999,tls=off
    deploy: {mode: global}
`

// TestUpgradeKeepsRoutes upgrades a cluster of the level 3 release node by node, and uses what the release has stored.
func TestUpgradeKeepsRoutes(t *testing.T) {
	t.Parallel()
	u := newReleasedCluster(t, level3Release, 3, 1)
	manager := u.Host(1)
	user := harness.User{Host: manager, Dir: t.TempDir()}
	webhook := u.StartWebhook(t)
	u.cli(u.released, manager, "stack deploy --resolve-image never -c - shop", strings.ReplaceAll(routedStack, "IMAGE", harness.Image))
	u.cli(u.released, manager, "service update -d --no-resolve-image --env-add VERSION=2 shop_canary")
	u.cli(u.released, manager, "secret create password -", "correct horse")
	u.cli(u.released, manager, "volume repository create offsite --password-secret password --repo "+filepath.Join(user.Dir, "repository"))
	webhook.Add(t, manager)
	u.awaitRoute(manager, "canary.test", "version 2")
	certificate := u.siteCertificate(manager)
	containers := u.startTimes(u.Hosts())
	user.Expect(t, "shoal cluster upgrade --dry-run", 1, "Before you upgrade:", "merge_slashes", "max_errors", "x-context")
	user.Expect(t, "shoal cluster upgrade --dry-run | grep -e Traefik -e 'Git sources' -e dispatcher-heartbeat -e 'within 8 s'", 1)

	checkUnchanged := func() {
		t.Helper()
		for _, h := range u.Hosts() {
			if u.siteCertificate(h) != certificate {
				t.Errorf("%s serves another certificate", h.Name)
			}
			u.awaitRoute(h, "canary.test", "version 1")
			u.awaitRoute(h, "canary.test", "version 2")
			harness.OnHost(t, h, "curl -fsS -m 5 http://%s/", harness.At(h.Addr, 8080))
		}
		user.Expect(t, "shoal service ls --filter name=shop_misrouted", 0, "3/3")
		if now := u.startTimes(u.Hosts()); !slices.Equal(containers, now) {
			t.Errorf("containers changed from %v to %v", containers, now)
		}
	}
	for _, h := range []*lab.Host{u.Host(2), manager, u.Host(3)} {
		u.swapDaemon(h, u.current)
		u.AwaitReady(t, manager, 3)
		checkUnchanged()
	}
	user.Expect(t, "shoal cluster finalize", 0, fmt.Sprint("feature level ", state.Level))
	checkUnchanged()

	if u.TaskNamespace(t, manager, "shop_misrouted").Accepts(harness.At(u.VIP(t, "shop_site", "shop_default"), 8080)) {
		t.Error("the policy is not enforced after the upgrade")
	}
	harness.EngineDocker(t, u.Host(2), "kill", u.ContainerOf(t, u.Host(2), "shop_misrouted"))
	harness.AwaitOutput(t, manager, "why shop_misrouted", "waiting for route port 9999")
	user.Expect(t, "shoal volume repository ls", 0, "offsite")
	user.Expect(t, "shoal notify test webhook", 0)
	user.Expect(t, "shoal service promote --full shop_canary", 0)
	u.awaitRoute(manager, "canary.test", "version 2")
	user.Expect(t, "shoal service rollback shop_canary", 0)
	u.awaitRoute(manager, "canary.test", "version 1")
	harness.AwaitOutput(t, manager, "service ls --filter name=shop_misrouted", "3/3") // its replacement serves the published port
}

// siteCertificate fetches the page of site.test through a host, and returns the certificates that came with it.
func (u *upgrade) siteCertificate(h *lab.Host) (certificates string) {
	u.t.Helper()
	harness.WaitFor(u.t, "site.test through "+h.Name, func() (string, bool) {
		var err error
		certificates, err = h.Run(u.t.Context(), "curl", "-fksS", "-m", "5", "-o", "/dev/null", "-w", "%{certs}",
			"--resolve", "site.test:443:127.0.0.1", "https://site.test/")
		return fmt.Sprint(certificates, err), err == nil && strings.Contains(certificates, "BEGIN CERTIFICATE")
	})
	return certificates
}
