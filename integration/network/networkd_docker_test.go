//go:build docker

package network

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

const networkd = "/lib/systemd/systemd-networkd"

// bootNetworkd has networkd manage one spare link of a host, with a system bus for
// networkctl. A read-only /sys tells it not to wait for udev.
const bootNetworkd = `mkdir -p /run/systemd/network /run/systemd/netif /run/dbus
chown systemd-network: /run/systemd/netif
printf '[Match]\nName=lan\n[Network]\nAddress=198.51.100.1/24\nConfigureWithoutCarrier=yes\n' >/run/systemd/network/lan.network
[ -e /run/dbus/system_bus_socket ] || dbus-daemon --system --nopidfile
mount -o remount,bind,ro /sys
exec ` + networkd

// TestTrafficSurvivesNetworkd runs systemd-networkd with its default settings, under which
// it deletes foreign rules and routes.
func TestTrafficSurvivesNetworkd(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	for _, program := range []string{networkd, "/usr/bin/dbus-daemon"} {
		if _, err := os.Stat(program); err != nil {
			tiertest.Unavailable(t, err)
		}
	}
	s := harness.FormSite(t, 2, 1)
	h1, h2 := s.Host(1), s.Host(2)
	harness.Shoal(t, h1, "network", "create", "front")
	harness.Shoal(t, h1, "network", "create", "--opt", "encrypted", "vault") // has a blackhole route
	task := s.RunService(t, h2, "client", "--network front")
	s.RunService(t, h2, "web", "--network front --network vault -p 8080:8080")
	vip := s.VIP(t, "web", "front")
	works := func() {
		t.Helper()
		task.Resolves(t, "web", vip)
		task.Reaches(t, harness.At(vip, 8080), "hello")
		harness.Outside.Reaches(t, harness.At(h1.Addr, 8080), "hello")
		harness.Outside.Reaches(t, harness.At(h1.Addr6, 8080), "hello")
	}
	works()
	const list = "ip rule; ip -6 rule; ip route show type blackhole"
	before := harness.OnHost(t, h2, list)
	harness.Contains(t, before, "blackhole")

	for _, daemonRuns := range []bool{true, false} {
		if !daemonRuns {
			harness.Must(t, h2.Daemon().Stop(t.Context()))
		}
		process, err := h2.Start(t.Context(), "networkd", "unshare", "--mount", "sh", "-ec", bootNetworkd)
		harness.Must(t, err)
		harness.WaitFor(t, "networkd to start", func() (string, bool) {
			out, err := h2.Run(t.Context(), "networkctl", "reload")
			return fmt.Sprint(out, err, process.Log(500)), err == nil
		})
		// Without udev, networkd configures existing links before it has read the rules.
		// A new link takes the path that all links take when networkd restarts on a real host.
		deletesForeign(t, h2, "ip link add lan type bridge")
		deletesForeign(t, h2, "networkctl reconfigure lan")
		harness.Must(t, process.Stop(t.Context()))
		harness.OnHost(t, h2, "ip link del lan")
		if after := harness.OnHost(t, h2, list); after != before {
			t.Fatalf("rules and routes after networkd:\n%s\nwant\n%s", after, before)
		}
		works()
	}
}

// deletesForeign runs a command and waits until networkd has deleted a rule and a route that are not shoal's.
func deletesForeign(t *testing.T, h *lab.Host, command string) {
	t.Helper()
	harness.OnHost(t, h, "ip rule add to 203.0.113.0/24 table 77; ip route add blackhole 203.0.113.0/24; %s", command)
	harness.WaitFor(t, "networkd to delete foreign configuration", func() (string, bool) {
		left := harness.OnHost(t, h, "ip rule; ip route")
		return left, !strings.Contains(left, "203.0.113.0")
	})
}
