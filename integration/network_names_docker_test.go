//go:build docker

package integration

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

func taskHostnames(t *testing.T, s *site) {
	for i, h := range s.Hosts()[:2] {
		own, peer := s.taskNamespace(t, h, "web"), s.taskNamespace(t, s.Host(2-i), "web")
		eth0 := own.addrs(t, "eth0")
		if got := s.lookup(t, h, "web", "web-"+h.Name); !slices.Equal(got, eth0) || !strings.HasPrefix(eth0[0], "10.77.1.") {
			t.Errorf("on %s the hostname has addresses %v and eth0 %v, want the overlay's", h.Name, got, eth0)
		}
		peer.resolves(t, "web-"+h.Name, eth0[0])
	}
	// On an internal network, with a published port.
	h, lan := s.Host(1), s.Host(3)
	stranger := s.runService(t, h, "stranger", "--network inside --hostname web -p 8200:8080")
	s.taskNamespace(t, h, "web").resolves(t, "web", s.vip(t, "web", "front"))
	s.taskNamespace(t, s.Host(2), "hidden").resolves(t, "web", stranger.addrs(t, "eth0")[0])
	hostNamespace(lan).reaches(t, at(s.Host(2).Addr, 8200), "hello from web ")
	stranger.reaches(t, at(lan.Addr, 8080), "hello from h3")
	shoal(t, h, "service", "rm", "stranger")
}

func customDNS(t *testing.T, s *site) {
	lan, vip := s.Host(3), s.vip(t, "web", "front")
	hostNamespace(lan).serveDNS(t, lan.Addr, "192.0.2.53")
	for _, h := range s.Hosts()[:2] {
		task := s.runService(t, h, "dns-"+h.Name, "--network front --dns "+lan.Addr)
		docker(t, h, "run", "-d", "--name", "asker-"+h.Name, "--network", "front", "--dns", lan.Addr, image)
		for _, ns := range []namespace{task, s.containerNamespace(t, h, "asker-"+h.Name)} {
			ns.resolves(t, "private.test", "192.0.2.53")
			ns.resolves(t, "web", vip)
		}
		docker(t, h, "rm", "-f", "asker-"+h.Name)
		shoal(t, s.Host(1), "service", "rm", "dns-"+h.Name)
	}
}

func connectedContainer(t *testing.T, s *site) {
	h, remote := s.Host(1), s.taskNamespace(t, s.Host(2), "web")
	docker(t, h, "run", "-d", "--name", "late", "--hostname", "late", "-p", "8300:8080", image)
	for _, command := range []string{"network connect front late", "restart -t 0 late"} {
		docker(t, h, strings.Fields(command)...)
		addr := docker(t, h, "inspect", "-f", "{{.NetworkSettings.Networks.front.IPAddress}}", "late")
		remote.reaches(t, at(addr, 8080), "hello from late")
		hostNamespace(s.Host(3)).reaches(t, at(h.Addr, 8300), "hello from late")
	}
	docker(t, h, "rm", "-f", "late")
}

// dnsAcrossRestart sends 100 queries a second, without retries, while the daemon
// stops and starts. It then checks that a killed daemon is covered too.
func dnsAcrossRestart(t *testing.T, s *site) {
	h := s.Host(1)
	task, vip := s.taskNamespace(t, h, "web"), s.vip(t, "web", "front")
	standbys := func(n int) {
		waitFor(t, "standby processes", func() (string, bool) {
			out := onHost(t, h, "ps -eo args")
			return out, strings.Count(out, "internal-dns-standby") == n
		})
	}
	ctx, stop := context.WithCancel(t.Context())
	var queries sync.WaitGroup
	defer queries.Wait()
	defer stop()
	queries.Go(func() {
		sent := 0
		for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; sent++ {
			<-tick
			queries.Go(func() {
				if addrs, err := task.resolve(t.Context(), "web"); !slices.Equal(addrs, []string{vip}) {
					t.Errorf("lookup failed: %v, %v", addrs, err)
				}
			})
		}
		t.Logf("%d lookups", sent)
	})
	ok(t, h.Daemon().Stop(t.Context()))
	pass(t, time.Second)
	restartDaemon(t, h)
	s.awaitReady(t, h, 2)
	s.createService(t, "newer", "--network front --replicas 0")
	newer := s.vip(t, "newer", "front")
	task.resolves(t, "newer", newer)
	standbys(1)
	pass(t, time.Second) // for the standby process to get the new name
	stop()
	queries.Wait()
	ok(t, h.Daemon().Kill9())
	task.resolves(t, "newer", newer)
	restartDaemon(t, h)
	s.awaitReady(t, h, 2)
	h = s.Host(3) // has left the cluster
	standbys(0)
}
