//go:build docker

package network

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
)

// encryptedNetwork listens to the wire while two hosts talk over a sealed
// network: the words must not be there, in any frame.
func encryptedNetwork(t *testing.T, s *harness.Site) {
	via := s.Host(1)
	harness.Shoal(t, via, "service", "create", "--name", "safe", "--mode", "global", "--network", "vault", harness.Image)
	s.Converged(t, via, "safe", 5)
	for _, h := range s.Hosts() {
		harness.WaitFor(t, h.Name+" to reach all tasks of safe", func() (string, bool) {
			seen := map[string]bool{}
			out, err := s.Exec(t, h, "safe", "get", "http://safe:8080/", "40")
			for _, m := range harness.HelloFrom.FindAllStringSubmatch(out, -1) {
				seen[m[1]] = true
			}
			return fmt.Sprint(seen, err), len(seen) == 5
		})
	}
	from, to := s.Host(4), s.Host(5)
	stop := listen(t, s, to)
	if out, err := s.Exec(t, from, "safe", "get", "http://safe:8080/?word=canary", "60"); err != nil {
		t.Errorf("ask over the sealed network: %v %s", err, out)
	}
	sealed, clear := stop()
	if sealed == 0 || clear > 0 {
		t.Errorf("h5 received %d packets of the tunnel and %d of VXLAN in the clear, want some and none", sealed, clear)
	}
	harness.Shoal(t, via, "service", "rm", "safe")
	s.AwaitEmpty(t, "safe")
}

// listen counts what comes to a host by the tunnel and as VXLAN whose network
// is vault, from now until the returned function is called. The host's own
// rules are not touched: a table of the test's counts.
func listen(t *testing.T, s *harness.Site, h interface {
	RunInput(ctx context.Context, stdin string, argv ...string) (string, error)
},
) (stop func() (sealed, clear int)) {
	t.Helper()
	vni := vniOf(t, s, "vault")
	_, err := h.RunInput(t.Context(), fmt.Sprintf(`table inet ears {
	counter sealed {}
	counter clear {}
	chain pre {
		type filter hook prerouting priority -1000;
		iifname "eth0" udp dport 7947 counter name sealed
		iifname "eth0" udp dport { 4789, 14789 } @th,96,24 %d counter name clear
	}
}
`, vni), "nft", "-f", "-")
	harness.Must(t, err)
	return func() (int, int) {
		t.Helper()
		out, err := h.RunInput(t.Context(), "", "nft", "list", "counters", "table", "inet", "ears")
		harness.Must(t, err)
		_, err = h.RunInput(t.Context(), "", "nft", "delete", "table", "inet", "ears")
		harness.Must(t, err)
		return packets(out, "sealed"), packets(out, "clear")
	}
}

// packets reads one counter of nft's listing.
func packets(listing, name string) (n int) {
	_, after, _ := strings.Cut(listing, "counter "+name+" {")
	_, _ = fmt.Sscanf(strings.TrimSpace(after), "packets %d", &n) // 0 if it is not there
	return n
}

func vniOf(t *testing.T, s *harness.Site, name string) int {
	t.Helper()
	n, err := s.API[s.Host(1)].NetworkInspect(t.Context(), name, harness.InspectSwarm)
	harness.Must(t, err)
	var vni int
	if _, err := fmt.Sscan(n.Options["com.docker.network.driver.overlay.vxlanid_list"], &vni); err != nil {
		t.Fatalf("network %s has options %v: %v", name, n.Options, err)
	}
	return vni
}

func attachedContainer(t *testing.T, s *harness.Site) {
	h := s.Host(5)
	harness.Docker(t, h, "run", "-d", "--name", "guest", "--network", "front", harness.Image)
	vip := s.VIP(t, "web", "front")
	harness.WaitFor(t, "the guest to find web", func() (string, bool) {
		out, err := h.Docker(t.Context(), "exec", "guest", "/bin/web", "lookup", "web")
		return fmt.Sprint(out, err), strings.TrimSpace(out) == vip
	})
	if out, err := h.Docker(t.Context(), "exec", "guest", "/bin/web", "get", "http://web:8080/", "20"); err != nil {
		t.Errorf("the guest asks web: %v %s", err, out)
	}
	harness.WaitFor(t, "the guest to be found from another host", func() (string, bool) {
		out, err := s.Exec(t, s.Host(2), "client", "get", "http://guest:8080/", "2")
		return fmt.Sprint(out, err), err == nil
	})
	if out, err := harness.TryDocker(t, h, "run", "-d", "--name", "intruder", "--network", "back", harness.Image); err == nil {
		t.Errorf("back is not attachable, and docker run was let in: %s", out)
	}
	harness.Docker(t, h, "rm", "-f", "guest")
	harness.WaitFor(t, "the guest to be forgotten", func() (string, bool) {
		got := lookup(t, s, s.Host(2), "client", "guest")
		return fmt.Sprint(got), len(got) == 0
	})
}

func scaledDown(t *testing.T, s *harness.Site) {
	via := s.Host(2)
	harness.Shoal(t, via, "service", "scale", "web=2")
	s.Converged(t, via, "web", 2)
	for _, h := range s.Hosts() {
		got := lookup(t, s, h, "client", "tasks.web")
		if len(got) != 2 {
			t.Errorf("%s knows tasks.web as %v once the others have stopped", h.Name, got)
		}
	}
	harness.Shoal(t, via, "service", "scale", "web=5")
	s.Converged(t, via, "web", 5)
}

func networkRefusals(t *testing.T, s *harness.Site) {
	via := s.Host(1)
	before := harness.Docker(t, via, "network", "ls", "--no-trunc")
	front, err := s.API[via].NetworkInspect(t.Context(), "front", harness.InspectSwarm)
	harness.Must(t, err)
	for _, c := range []struct {
		args []string
		says string
	}{
		{[]string{"network", "create", "-d", "overlay", "front"}, "already exists"},
		{[]string{"network", "create", "-d", "overlay", "--subnet", front.IPAM.Config[0].Subnet, "twice"}, "overlap"},
		{[]string{"network", "create", "-d", "overlay", "--subnet", "10.77.0.0/31", "tiny"}, "10.77.0.0/31"},
		{[]string{"network", "create", "-d", "overlay", "--subnet", "10.252.9.0/24", "mesh"}, "mesh"},
		{[]string{"network", "create", "-d", "overlay", "--ingress", "second"}, "ingress"},
		{[]string{"network", "create", "-d", "overlay", "--opt", "encrypted=red", "opted"}, "encrypted"},
		{[]string{"network", "rm", "front"}, "in use by"},
		{[]string{"network", "rm", "nobody"}, "not found"},
		{[]string{"service", "create", "--name", "lost", "--network", "nobody", harness.Image}, "not found"},
		{[]string{"service", "create", "--name", "rival", "-p", "8080:80", harness.Image}, "already in use by service 'web'"},
		{[]string{"service", "create", "--name", "wish", "--network", "ingress", harness.Image}, "ingress"},
	} {
		out, err := harness.TryDocker(t, via, c.args...)
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("docker %s: %q, err %v, want an error that says %q", strings.Join(c.args, " "), out, err, c.says)
		}
	}
	if after := harness.Docker(t, via, "network", "ls", "--no-trunc"); after != before {
		t.Errorf("networks before\n%s\nafter\n%s", before, after)
	}
}

// fullNetwork has room for a gateway, a service and four tasks: the others say
// what they wait for, and get what becomes free.
func fullNetwork(t *testing.T, s *harness.Site) {
	via := s.Host(1)
	harness.Shoal(t, via, "network", "create", "--subnet", "10.77.1.0/29", "tight")
	harness.Shoal(t, via, "service", "create", "-d", "--name", "many", "--replicas", "7", "--network", "tight", harness.Image)
	harness.WaitFor(t, "four tasks of many to run", func() (string, bool) {
		ids, err := s.Running(t, "many", s.Hosts()...)
		return fmt.Sprint(ids, err), len(ids) == 4
	})
	const says = "network tight has no free IPv4 address"
	harness.WaitFor(t, "three tasks to say what they wait for", func() (string, bool) {
		out := harness.Docker(t, via, "service", "ps", "--no-trunc", "many")
		return out, strings.Count(out, says) == 3
	})
	if out := harness.Shoal(t, via, "why", "many"); !strings.Contains(out, says) {
		t.Errorf("shoal why many says\n%s", out)
	}
	harness.Shoal(t, via, "service", "create", "-d", "--name", "late", "--network", "tight", "--endpoint-mode", "dnsrr", harness.Image)
	harness.Shoal(t, via, "service", "scale", "-d", "many=2")
	s.Converged(t, via, "late", 1)
	s.Converged(t, via, "many", 2)
	harness.Shoal(t, via, "service", "rm", "many", "late")
	s.AwaitEmpty(t, "many")
	s.AwaitEmpty(t, "late")
	harness.WaitFor(t, "network tight to be free", func() (string, bool) {
		_, err := via.Shoal(t.Context(), "network", "rm", "tight")
		return fmt.Sprint(err), err == nil
	})
}

func networksGo(t *testing.T, s *harness.Site) {
	via := s.Host(1)
	for _, name := range []string{"web", "client", "apart"} {
		harness.Shoal(t, via, "service", "rm", name)
		s.AwaitEmpty(t, name)
	}
	for _, h := range s.Hosts() {
		harness.WaitFor(t, h.Name+" to have no bridge or device of a network", func() (string, bool) {
			out, err := h.Run(t.Context(), "ip", "-br", "link")
			return fmt.Sprint(out, err), err == nil && !strings.Contains(out, "shoalb") && !strings.Contains(out, "shoalx")
		})
	}
	for _, name := range []string{"front", "back", "vault", "inside"} {
		harness.WaitFor(t, "network "+name+" to be free", func() (string, bool) {
			out, err := harness.TryDocker(t, via, "network", "rm", name)
			return fmt.Sprint(out, err), err == nil
		})
	}
	left := strings.Fields(harness.Docker(t, via, "network", "ls", "--filter", "scope=swarm", "--format", "{{.Name}}"))
	if !slices.Equal(left, []string{"ingress"}) {
		t.Errorf("networks of the cluster at the end: %v", left)
	}
}
