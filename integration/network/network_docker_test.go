//go:build docker

package network

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// TestNetworks runs services on networks of five hosts, as a user would.
func TestNetworks(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 5, 3)
	via := s.Host(1)
	harness.Docker(t, via, "network", "create", "-d", "overlay", "--attachable", "front")
	harness.Shoal(t, via, "network", "create", "--ipv6", "back")
	harness.Docker(t, via, "network", "create", "-d", "overlay", "--opt", "encrypted", "vault")
	harness.Shoal(t, via, "network", "create", "--internal", "inside")
	web := harness.WebSpec(t, s, "web", 5, "front")
	web.EndpointSpec.Ports = append(web.EndpointSpec.Ports, swarm.PortConfig{Protocol: "udp", TargetPort: 9000, PublishedPort: 9000})
	web.TaskTemplate.ContainerSpec.Healthcheck.Interval = 4 * time.Second // each check starts a process
	harness.Create(t, s.API[via], web)
	harness.Shoal(t, via, "service", "create", "--name", "client", "--mode", "global", "--network", "name=front,alias=asker", "--network", "back", harness.Image, "sleep", "1000000")
	harness.Shoal(t, via, "service", "create", "--name", "apart", "--replicas", "2", "--network", "inside", harness.Image)
	s.Converged(t, via, "web", 5)
	s.Converged(t, via, "client", 5)
	s.Converged(t, via, "apart", 2)
	for _, part := range []struct {
		name string
		run  func(*testing.T, *harness.Site)
	}{
		{"names mean what is on shared networks", names},
		{"a service answers at its address on all nodes", serviceAddress},
		{"published ports answer on every node and show the client", publishedPorts},
		{"a reused client port reaches the replacement task", reusedPort},
		{"an encrypted network carries and hides", encryptedNetwork},
		{"docker run joins an attachable network", attachedContainer},
		{"a scale-down takes tasks out of all answers", scaledDown},
		{"bad input changes nothing", networkRefusals},
		{"a full network says so and fills what becomes free", fullNetwork},
		{"no client waits for ever for a frozen host", frozenHost},
		{"networks go with the last task", networksGo},
		{"no path counts as used without traffic", idlePaths},
	} {
		if !t.Run(part.name, func(t *testing.T) { part.run(t, s) }) {
			return
		}
	}
}

// lookup asks for a name in the service's container on h.
func lookup(t testing.TB, s *harness.Site, h *lab.Host, service, name string) []string {
	t.Helper()
	out, err := s.Exec(t, h, service, "lookup", name)
	if err != nil {
		return nil
	}
	return strings.Fields(out)
}

func names(t *testing.T, s *harness.Site) {
	vip := s.VIP(t, "web", "front")
	for _, h := range s.Hosts() {
		harness.WaitFor(t, "names on "+h.Name, func() (string, bool) {
			web, tasks, alias := lookup(t, s, h, "client", "web"), lookup(t, s, h, "client", "tasks.web"), lookup(t, s, h, "client", "asker")
			saw := fmt.Sprint(web, tasks, alias)
			return saw, slices.Equal(web, []string{vip}) && len(tasks) == 5 && len(alias) == 1
		})
	}
	for _, name := range []string{"apart", "tasks.apart", "nobody"} {
		if got := lookup(t, s, s.Host(2), "client", name); len(got) > 0 {
			t.Errorf("%s is known as %v on networks that it is not on", name, got)
		}
	}
	if got := lookup(t, s, s.Host(3), "client", "client"); !slices.ContainsFunc(got, func(a string) bool { return strings.Contains(a, ":") }) {
		t.Errorf("client has addresses %v: none of IPv6, which network back has", got)
	}
}

// usedPaths returns the set that decides which paths a worker probes, and its size.
func usedPaths(t *testing.T, h *lab.Host) (set string, size int) {
	t.Helper()
	set = harness.OnHost(t, h, "nft list set inet shoal used_ipv4_addr")
	return set, strings.Count(set, "expires")
}

func idlePaths(t *testing.T, s *harness.Site) {
	harness.WaitFor(t, "all paths to be idle", func() (string, bool) {
		set, paths := usedPaths(t, s.Host(5))
		return set, paths == 0
	})
}

func serviceAddress(t *testing.T, s *harness.Site) {
	vip := s.VIP(t, "web", "front")
	for _, h := range s.Hosts() {
		seen := map[string]bool{}
		harness.WaitFor(t, "all tasks of web to answer to "+h.Name, func() (string, bool) {
			out, err := s.Exec(t, h, "client", "get", "http://"+vip+":8080/", "20")
			for _, m := range harness.HelloFrom.FindAllStringSubmatch(out, -1) {
				seen[m[1]] = true
			}
			return fmt.Sprint(seen, err), len(seen) == 5
		})
	}
	sender := s.Host(5)
	harness.WaitFor(t, "traffic to mark the paths to all other nodes as used", func() (string, bool) {
		_, err := s.Exec(t, sender, "client", "get", "http://"+vip+":8080/", "40")
		set, paths := usedPaths(t, sender)
		return fmt.Sprint(set, err), paths == len(s.Hosts())-1
	})
	// A task that asks its own service is answered by itself too.
	h := s.Host(4)
	if out, err := s.Exec(t, h, "web", "get", "http://web:8080/", "40"); err != nil || len(harness.HelloFrom.FindAllString(out, -1)) != 40 {
		t.Errorf("web asks itself: err %v\n%s", err, out)
	}
}

func publishedPorts(t *testing.T, s *harness.Site) {
	web := harness.WebBin(t)
	for _, h := range s.Hosts() {
		for _, at := range []struct{ url, client string }{
			{"http://" + net.JoinHostPort(h.Addr, "8080") + "/", s.GatewayAddr()},
			{"http://" + net.JoinHostPort(h.Addr6, "8080") + "/", s.GatewayAddr6()},
		} {
			seen := map[string]bool{}
			harness.WaitFor(t, "all tasks to answer at "+at.url, func() (string, bool) {
				host, client, err := harness.Ask(t.Context(), at.url)
				if err == nil && client != at.client {
					t.Errorf("%s at %s sees client %s, want %s", host, at.url, client, at.client)
				}
				seen[host] = err == nil
				return fmt.Sprint(seen, err), len(seen) >= 5
			})
		}
		for _, url := range []string{"http://127.0.0.1:8080/", "http://" + h.Addr + ":8080/", "http://[" + h.Addr6 + "]:8080/"} {
			for range 8 {
				if out, err := h.Run(t.Context(), web, "get", url); err != nil {
					t.Errorf("%s asks %s: %v %s", h.Name, url, err, out)
				}
			}
		}
		if out, err := s.Exec(t, h, "client", "get", "http://"+s.Host(1).Addr+":8080/", "10"); err != nil {
			t.Errorf("a container on %s asks the published port of h1: %v %s", h.Name, err, out)
		}
	}
	udpEcho(t, s)
}

func udpEcho(t *testing.T, s *harness.Site) {
	for _, h := range s.Hosts() {
		conn, err := net.Dial("udp", net.JoinHostPort(h.Addr, "9000"))
		harness.Must(t, err)
		defer conn.Close()
		harness.WaitFor(t, "an echo from "+h.Name, func() (string, bool) {
			harness.Must(t, conn.SetDeadline(time.Now().Add(time.Second)))
			_, err := conn.Write([]byte("ping"))
			var buf [256]byte
			n, readErr := conn.Read(buf[:])
			saw := fmt.Sprint(string(buf[:n]), err, readErr)
			return saw, strings.Contains(saw, s.GatewayAddr())
		})
	}
}
