//go:build docker

package network

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// TestHostNetworking runs two nodes behind ufw: h1 with the newest engine, and
// h2 with the installed one. h3 is a machine on their LAN, and the default
// gateway of h1; h2 has no default route.
func TestHostNetworking(t *testing.T) {
	t.Parallel()
	hostNetworking(t, lab.HostConfig{Engine: "newest", Firewall: lab.UFW}, lab.HostConfig{Firewall: lab.UFW})
}

func TestHostNetworkingWithIptablesLegacy(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	hostNetworking(t, lab.HostConfig{Engine: "26", IptablesLegacy: true, Firewall: lab.UFW}, lab.HostConfig{Engine: "newest", IptablesLegacy: true, Firewall: lab.UFW})
}

// Debian does not package Engine 29, so make builds its daemon. The runtime is that of the newest package.
func TestHostNetworkingOnEngine29(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	dir := t.TempDir()
	daemon := tiertest.Prebuilt(t, "bin/dockerd")
	packaged, err := debian.Engine(t.Context(), "newest")
	harness.Available(t, err)
	harness.Must(t, os.Symlink(daemon, filepath.Join(dir, "dockerd")))
	for _, name := range []string{"docker", "docker-proxy", "containerd", "containerd-shim-runc-v2", "runc"} {
		harness.Must(t, os.Symlink(filepath.Join(packaged, name), filepath.Join(dir, name)))
	}
	hostNetworking(t, lab.HostConfig{Engine: dir, Firewall: lab.UFW}, lab.HostConfig{Engine: dir, EngineArgs: []string{"--firewall-backend=nftables", "--ip-forward=false"}})
}

func hostNetworking(t *testing.T, first, second lab.HostConfig) {
	s := harness.FormSite(t, 3, 1, first, second, lab.HostConfig{Engine: "installed"})
	h1, lan := s.Host(1), s.Host(3)
	harness.Shoal(t, lan, "leave")
	harness.Shoal(t, h1, "node", "rm", "--force", lan.Name)
	harness.OnHost(t, h1, "ip route add default via %s", lan.Addr)
	harness.OnHost(t, lan, "sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0")
	_, err := lan.Start(t.Context(), "web", harness.WebBin(t))
	harness.Must(t, err)
	for _, args := range []string{"--attachable --subnet 10.77.1.0/24 front", "--ipv6 back", "--ipv6 --opt encrypted vault", "--ipv6 --internal --attachable inside"} {
		harness.Shoal(t, h1, strings.Fields("network create "+args)...)
	}
	for _, m := range isolationMembers() {
		s.CreateService(t, m.name, "--mode global "+m.flags)
	}
	for _, m := range isolationMembers() {
		s.Converged(t, h1, m.name, 2)
	}
	for _, part := range []struct {
		name string
		run  func(*testing.T, *harness.Site)
	}{
		{"isolation", isolationMatrix},
		{"hostnames", taskHostnames},
		{"custom DNS", customDNS},
		{"network connect", connectedContainer},
		{"LAN overlap", overlappingLAN},
		{"no default route", workerWithoutDefaultRoute},
		{"host mode", hostModePorts},
		{"DOCKER-USER", operatorRules},
		{"port conflict", hostPortConflict},
		{"port range", largePortRange},
		{"prune", systemPrune},
		{"doctor", doctorPasses},
		{"doctor finds causes", doctorFindsCauses},
		{"DNS without daemon", dnsAcrossRestart},
		{"MTU", changingMTU},
	} {
		t.Run(part.name, func(t *testing.T) {
			if part.name == "prune" || part.name == "doctor finds causes" {
				tiertest.FullOnly(t)
			}
			part.run(t, s)
		})
	}
}

// overlappingLAN gives a machine behind the default route the gateway address,
// a VIP and a task's address of an overlay.
func overlappingLAN(t *testing.T, s *harness.Site) {
	h, lan := s.Host(1), s.Host(3)
	task, vip := s.TaskNamespace(t, h, "web"), s.VIP(t, "web", "front")
	for _, addr := range []string{"10.77.1.1", vip, task.Addrs(t, "eth0")[0]} {
		harness.OnHost(t, lan, "ip addr add %s/32 dev lo", addr)
		defer harness.OnHost(t, lan, "ip addr del %s/32 dev lo", addr)
		harness.HostNamespace(h).Reaches(t, harness.At(addr, 8080), "hello from h3")
	}
	task.Reaches(t, harness.At(vip, 8080), "hello from web-h2")
	task.Reaches(t, harness.At(lan.Addr, 8080), "hello from h3")
}

func workerWithoutDefaultRoute(t *testing.T, s *harness.Site) {
	h1, lan := s.Host(1), s.Host(3)
	harness.OnHost(t, s.Host(2), "sysctl -qw net.ipv4.conf.all.rp_filter=1")
	harness.OnHost(t, lan, "ip addr add 203.0.113.7/32 dev lo; ip route add %s dev eth0 src 203.0.113.7", h1.Addr)
	defer harness.OnHost(t, lan, "ip route del %s", h1.Addr)
	harness.HostNamespace(lan).Reaches(t, harness.At(h1.Addr, 8001), "web-h2 version 1 to 203.0.113.7:")
}

func hostModePorts(t *testing.T, s *harness.Site) {
	for i, h := range s.Hosts()[:2] {
		// The engine sends local containers to its proxy, which is behind INPUT.
		harness.OnHost(t, h, "iptables -I INPUT ! -i eth0 -p tcp --dport 8100 -j ACCEPT")
		s.RunService(t, h, "edge-"+h.Name, fmt.Sprintf("--network front --hostname edge -p mode=host,published=8100,target=8080 -p %d:8080", 8101+i))
		for _, port := range []int{8100, 8101 + i} {
			harness.HostNamespace(s.Host(3)).Reaches(t, harness.At(h.Addr, port), "edge version 1 to "+s.Host(3).Addr)
			harness.HostNamespace(h).Reaches(t, harness.At("127.0.0.1", port), "hello from edge")
			s.TaskNamespace(t, h, "db").Reaches(t, harness.At(h.Addr, port), "hello from edge")
		}
		harness.Shoal(t, s.Host(1), "service", "rm", "edge-"+h.Name)
	}
}

func operatorRules(t *testing.T, s *harness.Site) {
	h, lan := s.Host(1), harness.HostNamespace(s.Host(3))
	rules := harness.OnHost(t, h, `iptables -F DOCKER-USER
		iptables -A DOCKER-USER -i eth0 -m conntrack --ctstate NEW -j DROP
		iptables -I DOCKER-USER -i shoal_gw -d 192.0.2.1 -j DROP
		iptables -D FORWARD -j SHOAL-FORWARD; iptables -S DOCKER-USER`)
	harness.WaitFor(t, "the jump to be restored", func() (string, bool) {
		forward := harness.OnHost(t, h, "iptables -S FORWARD")
		return forward, strings.Contains(forward, "-j DOCKER-USER\n-A FORWARD -j SHOAL-FORWARD\n")
	})
	if page, err := lan.Get(harness.At(h.Addr, 8001)); err == nil {
		t.Errorf("a published port bypasses DOCKER-USER: %s", page)
	}
	if now := harness.OnHost(t, h, "iptables -S DOCKER-USER"); now != rules {
		t.Errorf("DOCKER-USER changed from\n%s\nto\n%s", rules, now)
	}
	harness.OnHost(t, h, "iptables -F DOCKER-USER; ufw reload")
	lan.Reaches(t, harness.At(h.Addr, 8001), "hello from web-h2")
}

func hostPortConflict(t *testing.T, s *harness.Site) {
	h, lan := s.Host(1), harness.HostNamespace(s.Host(3))
	harness.OnHost(t, h, "ufw allow 2222/tcp")
	server, err := h.Start(t.Context(), "server", "env", "ADDR=:2222", harness.WebBin(t))
	harness.Must(t, err)
	lan.Reaches(t, harness.At(h.Addr, 2222), "hello from h1")
	s.TaskNamespace(t, h, "web").Reaches(t, "10.77.1.1:2222", "hello from h1")
	admin := harness.User{Host: h, Dir: t.TempDir()}
	deploy := `echo 'services: {web: {image: "web:1", hostname: rival, ports: ["2222:8080"],
		deploy: {labels: [round=%d], update_config: {monitor: 1s}, placement: {constraints: [node.hostname==h2]}}}}' | shoal deploy -c - rival`
	admin.Expect(t, fmt.Sprintf(deploy, 1)+" --detach", 0)
	for _, command := range []string{"service ps --no-trunc rival_web", "why rival_web"} {
		harness.WaitFor(t, command+" to report the conflict", func() (string, bool) {
			out := harness.Shoal(t, h, strings.Fields(command)...)
			return out, strings.Contains(out, "port 2222/tcp is in use by a host program on h1 ")
		})
	}
	admin.Expect(t, fmt.Sprintf(deploy, 2), 1, "rival_web is not reachable at port 2222/tcp of h1,")
	lan.Reaches(t, harness.At(s.Host(2).Addr, 2222), "hello from rival")
	lan.Reaches(t, harness.At(h.Addr, 2222), "hello from h1")
	harness.Must(t, server.Kill9())
	lan.Reaches(t, harness.At(h.Addr, 2222), "hello from rival")
	harness.Shoal(t, h, "stack", "rm", "rival")
}

func largePortRange(t *testing.T, s *harness.Site) {
	h := s.Host(1)
	s.RunService(t, s.Host(2), "range", "--network front -e ADDR=:29999 -p 20000-29999:20000-29999")
	harness.HostNamespace(s.Host(3)).Reaches(t, harness.At(h.Addr, 29999), "hello from")
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", h.Daemon().PID()))
	if err != nil || len(open) > 1500 {
		t.Errorf("the daemon has %d open files: %v", len(open), err)
	}
	harness.Shoal(t, h, "service", "rm", "range")
}

// systemPrune removes the container and network of a task in its restart delay.
// The delay outlasts the prune, which can stop a container that starts meanwhile.
func systemPrune(t *testing.T, s *harness.Site) {
	h := s.Host(1)
	harness.Shoal(t, h, "network", "create", "lonely")
	s.RunService(t, h, "waiter", "--network lonely --restart-delay 30s")
	harness.OnHost(t, h, "docker kill %s", s.ContainerOf(t, h, "waiter"))
	harness.WaitFor(t, "the replacement task", func() (string, bool) {
		out := harness.OnHost(t, h, "docker ps -aq --filter name=waiter")
		return out, len(strings.Fields(out)) == 2
	})
	harness.OnHost(t, h, "docker system prune -f")
	s.Converged(t, h, "waiter", 1)
	if tasks := harness.Shoal(t, h, "service", "ps", "--no-trunc", "waiter"); strings.Count(tasks, "waiter.1") != 2 {
		t.Errorf("prune cost a task its run:\n%s", tasks)
	}
	harness.HostNamespace(s.Host(3)).Reaches(t, harness.At(h.Addr, 8001), "hello from web-h1")
	harness.Shoal(t, h, "service", "rm", "waiter")
}

func changingMTU(t *testing.T, s *harness.Site) {
	running := s.TaskNamespace(t, s.Host(1), "web")
	for _, mtu := range []int{1280, 1500} {
		for _, h := range s.Hosts() {
			harness.OnHost(t, h, "ip link set eth0 mtu %d", mtu)
		}
		harness.WaitFor(t, "a running task to follow the MTU", func() (string, bool) {
			var link *net.Interface
			harness.Must(t, running.Do(func() (err error) {
				link, err = net.InterfaceByName("eth0")
				return err
			}))
			return fmt.Sprint(link.MTU), link.MTU == mtu-50
		})
		name := fmt.Sprint("mtu", mtu)
		harness.Shoal(t, s.Host(1), "network", "create", "--ipv6", name)
		s.RunService(t, s.Host(2), name, fmt.Sprintf("--network front --network back --network %s -p %d:8080", name, mtu))
		running.Reaches(t, harness.At(s.VIP(t, name, "front"), 8080), "hello from")
		harness.HostNamespace(s.Host(3)).Reaches(t, harness.At(s.Host(1).Addr, mtu), "hello from")
		s.TaskNamespace(t, s.Host(1), "safe").Reaches(t, harness.At(s.VIP(t, "safe", "vault"), 8080), "hello from safe-h2")
	}
	harness.HostNamespace(s.Host(3)).Reaches(t, harness.At(s.Host(1).Addr6, 8001), "hello from web-h2")
}
