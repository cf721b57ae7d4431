//go:build docker

package integration

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"shoal/integration/lab"
	"shoal/internal/tiertest"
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

// Debian does not package Engine 29, so this test needs a directory of binaries.
func TestHostNetworkingOnEngine29(t *testing.T) {
	tiertest.FullOnly(t)
	dir := os.Getenv("SHOAL_ENGINE_29")
	if dir == "" {
		tiertest.Unavailable(t, errors.New("engine 29: set SHOAL_ENGINE_29 to the directory of its binaries"))
	}
	t.Parallel()
	hostNetworking(t, lab.HostConfig{Engine: dir, Firewall: lab.UFW}, lab.HostConfig{Engine: dir, EngineArgs: []string{"--firewall-backend=nftables", "--ip-forward=false"}})
}

func hostNetworking(t *testing.T, first, second lab.HostConfig) {
	s := formSite(t, 3, 1, first, second, lab.HostConfig{Engine: "installed"})
	h1, lan := s.Host(1), s.Host(3)
	shoal(t, lan, "leave")
	shoal(t, h1, "node", "rm", "--force", lan.Name)
	onHost(t, h1, "ip route add default via %s", lan.Addr)
	onHost(t, lan, "sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0")
	_, err := lan.Start(t.Context(), "web", program(t, "WEB_BIN", "shoal/examples/web"))
	ok(t, err)
	for _, args := range []string{"--attachable --subnet 10.77.1.0/24 front", "--ipv6 back", "--ipv6 --opt encrypted vault", "--ipv6 --internal inside"} {
		shoal(t, h1, strings.Fields("network create "+args)...)
	}
	for _, m := range isolationMembers() {
		s.createService(t, m.name, "--mode global "+m.flags)
	}
	for _, m := range isolationMembers() {
		s.converged(t, h1, m.name, 2)
	}
	for _, part := range []struct {
		name string
		run  func(*testing.T, *site)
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

func (s *site) createService(t testing.TB, name, flags string) {
	t.Helper()
	shoal(t, s.Host(1), strings.Fields(fmt.Sprintf("service create -d --no-resolve-image --name %s %s %s", name, flags, image))...)
}

// runService runs one task on h and returns its namespace.
func (s *site) runService(t *testing.T, h *lab.Host, name, flags string) namespace {
	t.Helper()
	s.createService(t, name, flags+" --constraint node.hostname=="+h.Name)
	s.converged(t, s.Host(1), name, 1)
	return s.taskNamespace(t, h, name)
}

// overlappingLAN gives a machine behind the default route the gateway address,
// a VIP and a task's address of an overlay.
func overlappingLAN(t *testing.T, s *site) {
	h, lan := s.Host(1), s.Host(3)
	task, vip := s.taskNamespace(t, h, "web"), s.vip(t, "web", "front")
	for _, addr := range []string{"10.77.1.1", vip, task.addrs(t, "eth0")[0]} {
		onHost(t, lan, "ip addr add %s/32 dev lo", addr)
		defer onHost(t, lan, "ip addr del %s/32 dev lo", addr)
		hostNamespace(h).reaches(t, at(addr, 8080), "hello from h3")
	}
	task.reaches(t, at(vip, 8080), "hello from web-h2")
	task.reaches(t, at(lan.Addr, 8080), "hello from h3")
}

func workerWithoutDefaultRoute(t *testing.T, s *site) {
	h1, lan := s.Host(1), s.Host(3)
	onHost(t, s.Host(2), "sysctl -qw net.ipv4.conf.all.rp_filter=1")
	onHost(t, lan, "ip addr add 203.0.113.7/32 dev lo; ip route add %s dev eth0 src 203.0.113.7", h1.Addr)
	defer onHost(t, lan, "ip route del %s", h1.Addr)
	hostNamespace(lan).reaches(t, at(h1.Addr, 8001), "web-h2 version 1 to 203.0.113.7:")
}

func hostModePorts(t *testing.T, s *site) {
	for i, h := range s.Hosts()[:2] {
		// The engine sends local containers to its proxy, which is behind INPUT.
		onHost(t, h, "iptables -I INPUT ! -i eth0 -p tcp --dport 8100 -j ACCEPT")
		s.runService(t, h, "edge-"+h.Name, fmt.Sprintf("--network front --hostname edge -p mode=host,published=8100,target=8080 -p %d:8080", 8101+i))
		for _, port := range []int{8100, 8101 + i} {
			hostNamespace(s.Host(3)).reaches(t, at(h.Addr, port), "edge version 1 to "+s.Host(3).Addr)
			hostNamespace(h).reaches(t, at("127.0.0.1", port), "hello from edge")
			s.taskNamespace(t, h, "db").reaches(t, at(h.Addr, port), "hello from edge")
		}
		shoal(t, s.Host(1), "service", "rm", "edge-"+h.Name)
	}
}

func operatorRules(t *testing.T, s *site) {
	h, lan := s.Host(1), hostNamespace(s.Host(3))
	rules := onHost(t, h, `iptables -F DOCKER-USER
		iptables -A DOCKER-USER -i eth0 -m conntrack --ctstate NEW -j DROP
		iptables -I DOCKER-USER -i shoal_gw -d 192.0.2.1 -j DROP
		iptables -D FORWARD -j SHOAL-FORWARD; iptables -S DOCKER-USER`)
	waitFor(t, "the jump to be restored", func() (string, bool) {
		forward := onHost(t, h, "iptables -S FORWARD")
		return forward, strings.Contains(forward, "-j DOCKER-USER\n-A FORWARD -j SHOAL-FORWARD\n")
	})
	if page, err := lan.get(at(h.Addr, 8001)); err == nil {
		t.Errorf("a published port bypasses DOCKER-USER: %s", page)
	}
	if now := onHost(t, h, "iptables -S DOCKER-USER"); now != rules {
		t.Errorf("DOCKER-USER changed from\n%s\nto\n%s", rules, now)
	}
	onHost(t, h, "iptables -F DOCKER-USER; ufw reload")
	lan.reaches(t, at(h.Addr, 8001), "hello from web-h2")
}

func hostPortConflict(t *testing.T, s *site) {
	h, lan := s.Host(1), hostNamespace(s.Host(3))
	onHost(t, h, "ufw allow 2222/tcp")
	server, err := h.Start(t.Context(), "server", "env", "ADDR=:2222", program(t, "WEB_BIN", "shoal/examples/web"))
	ok(t, err)
	lan.reaches(t, at(h.Addr, 2222), "hello from h1")
	s.taskNamespace(t, h, "web").reaches(t, "10.77.1.1:2222", "hello from h1")
	s.runService(t, s.Host(2), "rival", "--hostname rival -p 2222:8080")
	for _, command := range []string{"service ps --no-trunc rival", "why rival"} {
		waitFor(t, command+" to report the conflict", func() (string, bool) {
			out := shoal(t, h, strings.Fields(command)...)
			return out, strings.Contains(out, "port 2222/tcp is in use by a host program on h1 ")
		})
	}
	lan.reaches(t, at(s.Host(2).Addr, 2222), "hello from rival")
	lan.reaches(t, at(h.Addr, 2222), "hello from h1")
	ok(t, server.Kill9())
	lan.reaches(t, at(h.Addr, 2222), "hello from rival")
	shoal(t, h, "service", "rm", "rival")
}

func largePortRange(t *testing.T, s *site) {
	h := s.Host(1)
	s.runService(t, s.Host(2), "range", "--network front -e ADDR=:29999 -p 20000-29999:20000-29999")
	hostNamespace(s.Host(3)).reaches(t, at(h.Addr, 29999), "hello from")
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", h.Daemon().PID()))
	if err != nil || len(open) > 1500 {
		t.Errorf("the daemon has %d open files: %v", len(open), err)
	}
	shoal(t, h, "service", "rm", "range")
}

// systemPrune removes the container and network of a task in its restart delay.
// The delay outlasts the prune, which can stop a container that starts meanwhile.
func systemPrune(t *testing.T, s *site) {
	h := s.Host(1)
	shoal(t, h, "network", "create", "lonely")
	s.runService(t, h, "waiter", "--network lonely --restart-delay 30s")
	onHost(t, h, "docker kill %s", s.containerOf(t, h, "waiter"))
	waitFor(t, "the replacement task", func() (string, bool) {
		out := onHost(t, h, "docker ps -aq --filter name=waiter")
		return out, len(strings.Fields(out)) == 2
	})
	onHost(t, h, "docker system prune -f")
	s.converged(t, h, "waiter", 1)
	if tasks := shoal(t, h, "service", "ps", "--no-trunc", "waiter"); strings.Count(tasks, "waiter.1") != 2 {
		t.Errorf("prune cost a task its run:\n%s", tasks)
	}
	hostNamespace(s.Host(3)).reaches(t, at(h.Addr, 8001), "hello from web-h1")
	shoal(t, h, "service", "rm", "waiter")
}

func changingMTU(t *testing.T, s *site) {
	running := s.taskNamespace(t, s.Host(1), "web")
	for _, mtu := range []int{1280, 1500} {
		for _, h := range s.Hosts() {
			onHost(t, h, "ip link set eth0 mtu %d", mtu)
		}
		waitFor(t, "a running task to follow the MTU", func() (string, bool) {
			var link *net.Interface
			ok(t, running.do(func() (err error) {
				link, err = net.InterfaceByName("eth0")
				return err
			}))
			return fmt.Sprint(link.MTU), link.MTU == mtu-50
		})
		name := fmt.Sprint("mtu", mtu)
		shoal(t, s.Host(1), "network", "create", "--ipv6", name)
		s.runService(t, s.Host(2), name, fmt.Sprintf("--network front --network back --network %s -p %d:8080", name, mtu))
		running.reaches(t, at(s.vip(t, name, "front"), 8080), "hello from")
		hostNamespace(s.Host(3)).reaches(t, at(s.Host(1).Addr, mtu), "hello from")
		s.taskNamespace(t, s.Host(1), "safe").reaches(t, at(s.vip(t, "safe", "vault"), 8080), "hello from safe-h2")
	}
	hostNamespace(s.Host(3)).reaches(t, at(s.Host(1).Addr6, 8001), "hello from web-h2")
}
