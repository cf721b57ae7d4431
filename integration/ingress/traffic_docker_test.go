//go:build docker

package ingress

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/ingress"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

const nearStack = `
services:
  web:
    image: ` + harness.Image + `
    hostname: "{{.Node.Hostname}}"
    environment: {VERSION: "${VERSION:-1}"}
    ports: ["8080:8080"]
    x-route: "*:8080,tls=off"
    x-traffic: ${TRAFFIC:-any}
    deploy:
      mode: global
      placement: {constraints: [node.hostname!=h3]}
      update_config: {order: start-first, monitor: 1s}
  client:
    image: ` + harness.Image + `
    deploy: {placement: {constraints: [node.hostname==h3]}}
`

// trafficSite has the manager h1, tasks of near_web on h1 and h2, and a client on h3, which holds the floating address.
type trafficSite struct {
	*site
	client        harness.Namespace
	vip, floating string
	version       string // of near_web
}

func TestTraffic(t *testing.T) {
	t.Parallel()
	s := &trafficSite{site: &site{Site: harness.FormSite(t, 3, 1, lab.HostConfig{Engine: "newest"})}, version: "1"}
	s.user = harness.User{Host: s.Host(1), Dir: t.TempDir()}
	s.floating = s.freeAddr(200)
	s.write(t, "compose.yaml", nearStack)
	s.user.Expect(t, "shoal node drain h1 && shoal node drain h2 && shoal route settings --floating-address "+s.floating, 0)
	s.CreateService(t, "idle", "--replicas 0 --route idle.test:8080,tls=off")
	s.awaitHolder(t, true)
	s.user.Expect(t, "shoal node activate h1 && shoal node activate h2", 0)
	s.deploy(t, "TRAFFIC=prefer-zone", "no effect on nodes without a zone (h1, h2, h3)")
	s.client = s.TaskNamespace(t, s.Host(3), "near_client")
	s.vip = s.VIP(t, "near_web", "near_default")

	t.Run("Nearby", s.nearby)
	t.Run("UpdateLosesNothing", s.nearbyUpdate)
	t.Run("VolumeMoveLosesNothing", s.volumeMove)
	t.Run("BrokenPath", s.brokenPath)
	t.Run("StoppedDaemon", s.stoppedDaemon)
	t.Run("LostManager", s.lostManager)
	t.Run("PeerReturns", s.peerReturns)
	t.Run("Isolated", s.isolated)
	t.Run("Local", s.local)
}

func (s *trafficSite) deploy(t *testing.T, variables string, want ...string) {
	t.Helper()
	s.user.Expect(t, "TRAFFIC=any VERSION=1 "+variables+" shoal stack deploy --quiet --resolve-image never -c compose.yaml near", 0, want...)
}

// responders returns the hosts whose tasks respond to a series of connections, or "none" after the first failure.
func responders(from harness.Namespace, addr string) string {
	hosts := map[string]bool{}
	for range 40 {
		page, _ := from.Get(addr) // a failure leaves no greeting
		greeting := harness.HelloFrom.FindStringSubmatch(page)
		if greeting == nil {
			return "none"
		}
		hosts[greeting[1]] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(hosts)), " ")
}

// awaitResponders waits until the published port and the route of a host lead to want, and on h3 the VIP too.
func (s *trafficSite) awaitResponders(t *testing.T, host int, want string) {
	t.Helper()
	h := s.Host(host)
	paths := map[string]harness.Namespace{harness.At(h.Addr, 8080): harness.HostNamespace(h), harness.At(h.Addr, 80): harness.HostNamespace(h)}
	if host == 3 {
		paths[harness.At(s.vip, 8080)] = s.client
	}
	for addr, from := range paths {
		harness.WaitFor(t, addr+" to lead to "+want, func() (string, bool) {
			got := responders(from, addr)
			return got, got == want
		})
	}
}

func (s *trafficSite) health(t *testing.T, addr string) string {
	got, _ := s.getOnce(t, addr, "http://"+addr+ingress.HealthPath)
	return got
}

func (s *trafficSite) awaitHealth(t *testing.T, addr, status string) {
	t.Helper()
	harness.WaitFor(t, "the health check of "+addr+" to respond with "+status, func() (string, bool) {
		got := s.health(t, addr)
		return got, strings.HasPrefix(got, status)
	})
}

func (s *trafficSite) awaitHolder(t *testing.T, h3Holds bool) {
	t.Helper()
	harness.WaitFor(t, fmt.Sprint("h3 holding the floating address to be ", h3Holds), func() (string, bool) {
		addrs := harness.OnHost(t, s.Host(3), "ip -4 addr")
		return addrs, strings.Contains(addrs, s.floating+"/") == h3Holds
	})
}

func (s *trafficSite) nearby(t *testing.T) {
	before := s.ContainerOf(t, s.Host(2), "near_web")
	s.awaitResponders(t, 3, "h1 h2")
	s.user.Expect(t, "shoal node update --label-add zone=a h2 && shoal node update --label-add topology.kubernetes.io/zone=a h3", 0)
	s.awaitResponders(t, 3, "h2")
	s.awaitResponders(t, 1, "h1 h2")
	s.user.Expect(t, "shoal service update -d --traffic prefer-node near_web && shoal stack export near", 0, "x-traffic: prefer-node")
	s.awaitResponders(t, 1, "h1")
	s.awaitResponders(t, 3, "h2")
	s.user.Expect(t, "shoal service update -d --endpoint-mode dnsrr --traffic local near_client", 1, "clients choose the task")
	s.deploy(t, "")
	s.awaitResponders(t, 3, "h1 h2")
	if s.ContainerOf(t, s.Host(2), "near_web") != before {
		t.Error("a change of the traffic policy has replaced a task")
	}
}

// local runs last, because h3 gives up the floating address.
func (s *trafficSite) local(t *testing.T) {
	h := s.Host(3)
	s.AwaitReady(t, s.Host(1), 3)
	s.Converged(t, s.Host(1), "near_web", 2)
	s.Converged(t, s.Host(1), "near_client", 1)
	s.client = s.TaskNamespace(t, h, "near_client")
	before := s.ContainerOf(t, s.Host(2), "near_web")
	s.deploy(t, "TRAFFIC=local VERSION="+s.version)
	s.awaitResponders(t, 3, "none")
	s.awaitHealth(t, h.Addr, "503")
	s.awaitResponders(t, 2, "h2")
	s.user.Expect(t, "shoal why near_web", 0, "x-traffic: local refuses connections on nodes without a ready task: h3")
	s.deploy(t, "VERSION="+s.version)
	s.awaitResponders(t, 3, "h1 h2")
	s.awaitHealth(t, h.Addr, "200")
	if s.ContainerOf(t, s.Host(2), "near_web") != before {
		t.Error("the policy local has replaced a task")
	}
}

func (s *trafficSite) nearbyUpdate(t *testing.T) {
	tiertest.FullOnly(t)
	s.deploy(t, "TRAFFIC=prefer-node")
	endConnections := s.StartLoad(t, 100)
	endRequests := s.load(t, "http://near.test/", 20*time.Millisecond, 300)
	s.deploy(t, "TRAFFIC=prefer-node VERSION=2")
	endRequests()
	harness.NoRequestFailed(t, s.Site, endConnections())
	s.deploy(t, "VERSION=2")
	s.version = "2"
}

func (s *trafficSite) volumeMove(t *testing.T) {
	tiertest.FullOnly(t)
	s.CreateService(t, "kept", "--mount src=kept,dst=/data --constraint node.hostname!=h3 --route kept.test:8080,tls=off")
	target := s.Host(1)
	if s.Converged(t, s.Host(1), "kept", 1)[0].NodeID == s.NodeID(t, target) {
		target = s.Host(2)
	}
	s.serves(t, "http://kept.test/", hello)
	endRequests := s.load(t, "http://kept.test/", 20*time.Millisecond, 100)
	s.user.Expect(t, "shoal volume move kept --to "+target.Name, 0)
	s.Converged(t, s.Host(1), "kept", 1)
	endRequests()
	s.ContainerOf(t, target, "kept")
	s.user.Expect(t, "shoal service rm kept", 0)
}

// brokenPath blocks only the containers' traffic, so that all nodes stay ready.
func (s *trafficSite) brokenPath(t *testing.T) {
	tiertest.FullOnly(t)
	h := s.Host(3)
	s.awaitResponders(t, 3, "h1 h2")
	harness.OnHost(t, h, `nft "add table inet mistake; add chain inet mistake out { type filter hook output priority -10; }; `+
		`add rule inet mistake out ip daddr %s udp dport 4789 drop"`, s.Host(2).Addr)
	s.awaitResponders(t, 3, "h1")
	harness.Contains(t, s.health(t, h.Addr), "200")
	harness.OnHost(t, h, "nft delete table inet mistake")
	s.awaitResponders(t, 3, "h1 h2")
}

func (s *trafficSite) stoppedDaemon(t *testing.T) {
	tiertest.FullOnly(t)
	h := s.Host(3)
	harness.Must(t, h.Daemon().Kill9())
	s.AwaitDown(t, s.Host(1), h)
	harness.Contains(t, s.health(t, h.Addr), "200")
	s.user.Expect(t, "shoal service update --force near_web", 0)
	s.awaitHealth(t, h.Addr, "503")
	harness.StartDaemon(t, h)
	s.awaitHealth(t, h.Addr, "200")
	s.Converged(t, s.Host(1), "near_client", 1)
	s.client = s.TaskNamespace(t, h, "near_client")
	s.awaitResponders(t, 3, "h1 h2")
	s.user.Expect(t, "shoal node drain h1 && shoal node drain h2", 0)
	s.awaitHolder(t, true)
	s.user.Expect(t, "shoal node activate h1 && shoal node activate h2", 0)
	s.Converged(t, s.Host(1), "near_web", 2)
	s.awaitResponders(t, 3, "h1 h2")
}

func (s *trafficSite) lostManager(t *testing.T) {
	began := time.Now()
	harness.Must(t, s.Host(1).Cut())
	harness.WaitFor(t, "DNS to avoid h1", func() (string, bool) {
		harness.Contains(t, s.health(t, s.floating), "200")
		addrs, err := s.client.Resolve(t.Context(), "tasks.web")
		return fmt.Sprint(addrs, err), len(addrs) == 1
	})
	t.Logf("h1 was avoided after %s", time.Since(began))
	s.awaitResponders(t, 3, "h2")
	s.awaitResponders(t, 2, "h2")
	s.awaitHolder(t, true)
	harness.Must(t, s.Host(1).Heal())
	s.AwaitReady(t, s.Host(1), 3)
}

// peerReturns needs no manager, whose task still serves while its daemon is stopped.
func (s *trafficSite) peerReturns(t *testing.T) {
	tiertest.FullOnly(t)
	s.Converged(t, s.Host(1), "near_web", 2)
	s.Converged(t, s.Host(1), "near_client", 1)
	s.client = s.TaskNamespace(t, s.Host(3), "near_client")
	s.awaitResponders(t, 3, "h1 h2")
	harness.Must(t, s.Host(1).Daemon().Kill9())
	s.awaitResponders(t, 3, "h2")
	harness.Must(t, s.Host(2).Daemon().Kill9())
	s.awaitResponders(t, 3, "h1 h2")
	harness.Contains(t, s.health(t, s.floating), "200")
	harness.StartDaemon(t, s.Host(2))
	s.awaitResponders(t, 3, "h2")
	harness.StartDaemon(t, s.Host(1))
	s.AwaitReady(t, s.Host(1), 3)
	s.Converged(t, s.Host(1), "near_web", 2)
}

func (s *trafficSite) isolated(t *testing.T) {
	h := s.Host(3)
	harness.WaitFor(t, "h3 to know of a task", func() (string, bool) {
		got := responders(harness.HostNamespace(h), harness.At(h.Addr, 80))
		return got, got != "none"
	})
	s.awaitHolder(t, true)
	began := time.Now()
	harness.OnHost(t, h, `nft "add table inet mistake; add chain inet mistake in { type filter hook input priority -10; }; `+
		`add rule inet mistake in ip saddr { %s, %s } drop"`, s.Host(1).Addr, s.Host(2).Addr)
	s.awaitHealth(t, h.Addr, "503")
	s.awaitHolder(t, false)
	harness.WaitFor(t, "the floating address to serve", func() (string, bool) {
		got, _ := s.getOnce(t, s.floating, "http://near.test/")
		return got, strings.HasPrefix(got, hello)
	})
	t.Logf("the floating address served again after %s", time.Since(began))
	harness.OnHost(t, h, "nft delete table inet mistake")
	s.awaitHealth(t, h.Addr, "200")
}
