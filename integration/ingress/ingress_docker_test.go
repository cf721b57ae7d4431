//go:build docker

package ingress

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/ingress"
	"shoal/integration/chromium"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

const (
	hello  = "200 OK hello"
	deploy = "shoal stack deploy --quiet --resolve-image never -c compose.yaml shop"
)

const shop = `
services:
  web:
    image: ` + harness.Image + `
    environment: {VERSION: "${VERSION:-1}"}
    x-route:
      - shop.test:8080
      - {host: shop.internal, port: 8080, tls: internal}
      - {host: shop.internal, path: /admin, port: 8080, tls: internal, allow: 203.0.113.0/24}
    deploy: {replicas: 2, update_config: {order: start-first, parallelism: 0, monitor: 1s}}
  closed:
    image: ` + harness.Image + `
    networks: [back]
    x-allow: []
    x-route: shop.internal/closed:8080,strip,tls=internal
    deploy: {placement: {constraints: [node.hostname==h2]}}
networks:
  back: {internal: true}
`

func TestIngress(t *testing.T) {
	t.Parallel()
	s := newSite(t, "shop.test")
	s.write(t, "compose.yaml", shop)
	s.user.Expect(t, deploy, 0, "the certificate for shop.test is pending")
	s.serves(t, "https://shop.test/", hello)
	s.roots.AppendCertsFromPEM([]byte(s.user.Expect(t, "shoal route ca", 0)))

	t.Run("Routes", s.routes)
	t.Run("RunningService", s.routeToRunningService)
	t.Run("Wake", s.wake)
	t.Run("NoRequestIsLost", s.noRequestIsLost)
	t.Run("History", s.history)
	t.Run("RenamedService", s.renamedService)
	t.Run("Canary", s.badCanary)
	t.Run("BlueGreen", s.blueGreen)
	t.Run("Renewal", s.renewal)
	t.Run("FloatingAddress", s.floatingAddress)
}

func (s *site) routes(t *testing.T) {
	s.serves(t, "http://shop.test/a?b", "Redirect https://shop.test/a?b")
	s.serves(t, "https://shop.internal/x/%2e%2e/admin", "403 Forbidden")
	s.serves(t, "https://shop.internal/closed", hello)
	closed := s.TaskNamespace(t, s.Host(2), "shop_closed")
	response, _ := s.getOnce(t, s.Host(2).Addr, "https://shop.internal/closed")
	proxy := netip.MustParseAddrPort(strings.TrimSpace(response[strings.LastIndexByte(response, ' '):])).Addr()
	if closed.Accepts(harness.At(s.Host(1).Addr, 80)) || closed.Accepts(harness.At(proxy.String(), 80)) {
		t.Error("a route has given a task on an internal network a way out")
	}
	s.user.Expect(t, "shoal route ls", 0, "https://shop.test ", "shop_web:8080", "acme")
}

func (s *site) routeToRunningService(t *testing.T) {
	s.RunService(t, s.Host(3), "plain", "")
	before := s.ContainerOf(t, s.Host(3), "plain")
	s.user.Expect(t, "shoal service update -d --route-add shop.test:8080 plain", 1, "service shop_web has it already")
	harness.Docker(t, s.Host(1), "service", "update", "-d", "--label-add", "shoal.route=plain.test:8080,tls=off", "plain")
	s.user.Expect(t, "shoal service update --route-add elsewhere.test:9999,allow_http,port_check=1s plain", 1, "the container listens on 8080")
	s.serves(t, "http://plain.test/", hello)
	s.serves(t, "http://elsewhere.test/", "502 Bad Gateway")
	harness.AwaitOutput(t, s.Host(1), "why elsewhere.test", "cannot connect to port 9999", s.freeAddr(201))
	s.user.Expect(t, "shoal service update -d --route-rm elsewhere.test plain", 0)
	s.serves(t, "http://elsewhere.test/", "404 Not Found")
	s.user.Expect(t, "shoal service update -d --route-add plain.test/:8080,exact,tls=off,allow=203.0.113.0/24 plain", 0)
	s.serves(t, "http://plain.test/", "403 Forbidden")
	s.user.Expect(t, "shoal service rollback -d plain", 0, "the rollback removes the allow list of route plain.test/")
	s.serves(t, "http://plain.test/", hello)
	if s.ContainerOf(t, s.Host(3), "plain") != before {
		t.Error("a change of routes has replaced the task")
	}
	s.user.Expect(t, "shoal service rm plain", 0)
}

func (s *site) wake(t *testing.T) {
	tiertest.FullOnly(t)
	s.CreateService(t, "sleepy", "--network shop_default --route sleepy.test:8080,tls=off --autoscale min=0,max=1,idle=10s")
	s.AwaitSleep(t, "sleepy")
	got, _ := s.getOnce(t, s.Host(2).Addr, "http://sleepy.test/sleep?d=20s") // longer than idle
	harness.Contains(t, got, "200 OK slept")
	s.user.Expect(t, "shoal service rm sleepy", 0)
}

func (s *site) noRequestIsLost(t *testing.T) {
	pause, requests := 20*time.Millisecond, int64(1000)
	if tiertest.Full() {
		pause, requests = time.Millisecond, 100_000
	}
	finish := s.load(t, "https://shop.internal/", pause, requests)
	s.user.Expect(t, "VERSION=2 "+deploy, 0)
	s.serves(t, "https://shop.internal/", "version 2")
	h := s.Host(3)
	s.user.Expect(t, "shoal node drain h3", 0)
	harness.WaitFor(t, "the health endpoint to fail", func() (string, bool) {
		got, _ := s.getOnce(t, h.Addr, "http://"+h.Addr+ingress.HealthPath)
		return got, strings.HasPrefix(got, "503")
	})

	before := proxyProcesses(t, h)
	harness.Must(t, h.Daemon().Kill9())
	harness.StartDaemon(t, h)
	s.AwaitReady(t, h, 3)
	if after := proxyProcesses(t, h); after != before || strings.HasPrefix(after, "0 ") {
		t.Errorf("user and process of the proxy: %q, and %q after a restart of the daemon", before, after)
	}
	harness.OnHost(t, h, "cp %s /run/next && echo >>/run/next && mount --bind /run/next %[1]s", harness.ShoalBin(t))
	harness.Must(t, h.Daemon().Stop(t.Context()))
	harness.StartDaemon(t, h)
	harness.WaitFor(t, "the proxy of the new binary", func() (string, bool) {
		after := proxyProcesses(t, h)
		return after, after != before && !strings.Contains(after, "\n")
	})
	s.AwaitReady(t, h, 3)
	s.user.Expect(t, "shoal node activate h3 && shoal stack rollback --quiet shop", 0)
	finish()
}

// proxyProcesses returns a line with the user and process ID of each proxy in the network namespace of a host.
func proxyProcesses(t *testing.T, h *lab.Host) string {
	return strings.TrimSpace(harness.OnHost(t, h, `ps -o uid=,pid= -p "$(pgrep -d, --ns $$ --nslist net -f ^shoal-ingress)"`))
}

func (s *site) renewal(t *testing.T) {
	leader := s.Leader(t, s.Host(1))
	harness.Must(t, leader.Daemon().Kill9())
	killed := time.Now().Truncate(time.Second)
	renewed := func(h *lab.Host) {
		harness.WaitFor(t, "a renewed certificate on "+h.Name, func() (string, bool) {
			got, leaf := s.getOnce(t, h.Addr, "https://shop.test/")
			return got, leaf != nil && !leaf.NotBefore.Before(killed)
		})
	}
	for _, h := range harness.Others(s.Hosts(), leader) {
		renewed(h)
	}
	harness.StartDaemon(t, leader)
	renewed(leader)
	s.AwaitReady(t, leader, 3)
}

func (s *site) floatingAddress(t *testing.T) {
	addr := s.freeAddr(200)
	s.user.Expect(t, "shoal route settings --floating-address "+s.GatewayAddr(), 1, "invalid FloatingAddr")
	s.user.Expect(t, "shoal route settings --floating-address "+addr, 0)
	responds := func() (string, bool) {
		c := s.through(addr)
		defer c.CloseIdleConnections()
		c.Timeout = 500 * time.Millisecond
		got, _ := get(t.Context(), c, "http://"+addr+ingress.HealthPath)
		return got, strings.HasPrefix(got, "200")
	}
	harness.WaitFor(t, "the floating address", responds)
	var holders []*lab.Host
	harness.WaitFor(t, "one holder", func() (string, bool) {
		holders = slices.DeleteFunc(slices.Clone(s.Hosts()), func(h *lab.Host) bool { return !strings.Contains(harness.OnHost(t, h, "ip -4 addr"), addr+"/") })
		return fmt.Sprint(len(holders)), len(holders) == 1
	})
	began := time.Now()
	harness.Must(t, holders[0].PowerOff())
	harness.WaitFor(t, "another holder", responds)
	t.Logf("the address responded again after %s", time.Since(began))
}

// TestGuestbookInChromium loads the example through each node, also after a cluster restore.
func TestGuestbookInChromium(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := newSite(t, "book.test")
	harness.Must(t, os.CopyFS(s.user.Dir, os.DirFS("../../examples/guestbook")))
	harness.Must(t, lab.Build(t.Context(), "shoal/examples/guestbook", filepath.Join(s.user.Dir, "rootfs/guestbook")))
	s.write(t, "compose.override.yaml", "services: {web: {x-route: 'book.test:8080'}}")
	s.user.Expect(t, "shoal stack deploy --quiet -c compose.yaml -c compose.override.yaml guestbook", 0)
	s.serves(t, "https://book.test/", "Welcome to the guestbook") // verifies the chain, which the browser skips
	for _, h := range s.Hosts() {
		page := chromium.Start(t, s.Host(1), "MAP book.test "+h.Addr)
		harness.Must(t, errors.Join(page.Navigate("http://book.test/"), page.WaitLoad()))
		got, err := page.Eval(`() => [location.href, performance.getEntries()[0].nextHopProtocol, document.body.innerText].join(" ")`)
		harness.Must(t, err)
		harness.Contains(t, got.Value.Str(), "https://book.test/ h2", "Welcome to the guestbook")
	}

	s.user.Expect(t, "shoal node demote h2 h3 && shoal backup --show-key >key && shoal backup cluster.backup", 0)
	s.user.Expect(t, "shoal service update -d --route-rm book.test guestbook_web", 0)
	s.serves(t, "https://book.test/", "connection refused")
	s.user.Expect(t, "shoal restore --key-file key cluster.backup", 0)
	s.serves(t, "https://book.test/", "Welcome to the guestbook")
}
