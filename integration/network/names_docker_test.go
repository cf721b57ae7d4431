//go:build docker

package network

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/integration/harness"
)

func taskHostnames(t *testing.T, s *harness.Site) {
	for i, h := range s.Hosts()[:2] {
		own, peer := s.TaskNamespace(t, h, "web"), s.TaskNamespace(t, s.Host(2-i), "web")
		eth0 := own.Addrs(t, "eth0")
		if got := lookup(t, s, h, "web", "web-"+h.Name); !slices.Equal(got, eth0) || !strings.HasPrefix(eth0[0], "10.77.1.") {
			t.Errorf("on %s the hostname has addresses %v and eth0 %v, want the overlay's", h.Name, got, eth0)
		}
		peer.Resolves(t, "web-"+h.Name, eth0[0])
	}
	// On an internal network, with a published port.
	h, lan := s.Host(1), s.Host(3)
	stranger := s.RunService(t, h, "stranger", "--network inside --hostname web -p 8200:8080")
	s.TaskNamespace(t, h, "web").Resolves(t, "web", s.VIP(t, "web", "front"))
	for _, on := range s.Hosts()[:2] { // as a program does: some engines leave it to the second server in resolv.conf
		want := stranger.Addrs(t, "eth0")[0]
		harness.WaitFor(t, "a task and a container on "+on.Name+" to resolve web to "+want, func() (string, bool) {
			inTask := lookup(t, s, on, "hidden", "web")
			alone, err := harness.TryDocker(t, on, "run", "--rm", "--network", "inside", harness.Image, "lookup", "web")
			isResolved := slices.Contains(inTask, want) && slices.Contains(strings.Fields(alone), want)
			return fmt.Sprint(inTask, alone, err), isResolved
		})
	}
	harness.HostNamespace(lan).Reaches(t, harness.At(s.Host(2).Addr, 8200), "hello from web ")
	stranger.Reaches(t, harness.At(lan.Addr, 8080), "hello from h3")
	harness.Shoal(t, h, "service", "rm", "stranger")
}

func customDNS(t *testing.T, s *harness.Site) {
	lan, vip := s.Host(3), s.VIP(t, "web", "front")
	serveDNS(t, harness.HostNamespace(lan), lan.Addr, "192.0.2.53")
	for _, h := range s.Hosts()[:2] {
		task := s.RunService(t, h, "dns-"+h.Name, "--network front --dns "+lan.Addr)
		harness.Docker(t, h, "run", "-d", "--name", "asker-"+h.Name, "--network", "front", "--dns", lan.Addr, harness.Image)
		for _, ns := range []harness.Namespace{task, s.ContainerNamespace(t, h, "asker-"+h.Name)} {
			ns.Resolves(t, "private.test", "192.0.2.53")
			ns.Resolves(t, "web", vip)
		}
		harness.Docker(t, h, "rm", "-f", "asker-"+h.Name)
		harness.Shoal(t, s.Host(1), "service", "rm", "dns-"+h.Name)
	}
}

func connectedContainer(t *testing.T, s *harness.Site) {
	h, remote := s.Host(1), s.TaskNamespace(t, s.Host(2), "web")
	harness.Docker(t, h, "run", "-d", "--name", "late", "--hostname", "late", "-p", "8300:8080", harness.Image)
	for _, command := range []string{"network connect front late", "restart -t 0 late"} {
		harness.Docker(t, h, strings.Fields(command)...)
		addr := harness.Docker(t, h, "inspect", "-f", "{{.NetworkSettings.Networks.front.IPAddress}}", "late")
		remote.Reaches(t, harness.At(addr, 8080), "hello from late")
		harness.HostNamespace(s.Host(3)).Reaches(t, harness.At(h.Addr, 8300), "hello from late")
	}
	harness.Docker(t, h, "rm", "-f", "late")
}

// dnsAcrossRestart sends 100 queries a second, without retries, while the daemon
// stops and starts. It then checks that a killed daemon is covered too.
func dnsAcrossRestart(t *testing.T, s *harness.Site) {
	h := s.Host(1)
	task, vip := s.TaskNamespace(t, h, "web"), s.VIP(t, "web", "front")
	standbys := func(n int) {
		harness.WaitFor(t, "standby processes", func() (string, bool) {
			out := harness.OnHost(t, h, "ps -eo args")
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
				if addrs, err := task.Resolve(t.Context(), "web"); !slices.Equal(addrs, []string{vip}) {
					t.Errorf("lookup failed: %v, %v", addrs, err)
				}
			})
		}
		t.Logf("%d lookups", sent)
	})
	harness.Must(t, h.Daemon().Stop(t.Context()))
	harness.Hold(t, time.Second)
	harness.StartDaemon(t, h)
	s.AwaitReady(t, h, 2)
	s.CreateService(t, "newer", "--network front --replicas 0")
	newer := s.VIP(t, "newer", "front")
	task.Resolves(t, "newer", newer)
	standbys(1)
	harness.Hold(t, time.Second) // for the standby process to get the new name
	stop()
	queries.Wait()
	harness.Must(t, h.Daemon().Kill9())
	task.Resolves(t, "newer", newer)
	harness.StartDaemon(t, h)
	s.AwaitReady(t, h, 2)
	h = s.Host(3) // has left the cluster
	standbys(0)
}
