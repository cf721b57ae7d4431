//go:build docker

package network

import (
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
)

// A node whose daemon is stopped keeps forwarding to addresses that are released meanwhile.
func TestStaleNodeReachesNoOtherService(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 2, 1)
	h1, stale := s.Host(1), s.Host(2)
	harness.Shoal(t, h1, "network", "create", "--subnet", "10.77.0.0/24", "--attachable", "net")
	harness.Docker(t, stale, "run", "-d", "--name", "client", "--network", "net", harness.Image)
	client, host := s.ContainerNamespace(t, stale, "client"), harness.HostNamespace(stale)
	kept := s.RunService(t, h1, "kept", "--hostname kept --network net -p 8081:8080")
	old := s.RunService(t, h1, "old", "--hostname old --network net -p 8082:8080")
	oldAddrs, oldVIP, keptVIP := old.Addrs(t, "eth0"), harness.At(s.VIP(t, "old", "net"), 8080), harness.At(s.VIP(t, "kept", "net"), 8080)
	oldMesh := old.Addrs(t, "ingress0")
	client.Reaches(t, oldVIP, "hello from old")
	host.Reaches(t, harness.At(stale.Addr, 8082), "hello from old")

	harness.Must(t, stale.Daemon().Stop(t.Context()))
	harness.Shoal(t, h1, "service", "rm", "old")
	harness.WaitFor(t, "the old task to end", func() (string, bool) {
		out := harness.Docker(t, h1, "ps", "-aq", "--filter", "name=old")
		return out, strings.TrimSpace(out) == ""
	})
	restart := func() {
		harness.Must(t, h1.Daemon().Stop(t.Context()))
		harness.StartDaemon(t, h1)
		harness.WaitFor(t, "the manager to lead", func() (string, bool) {
			out, err := h1.Shoal(t.Context(), "node", "update", "--label-add", "checked=yes", stale.Name)
			return out, err == nil
		})
	}
	restart() // it forgets which mesh addresses were released
	next := s.RunService(t, h1, "new", "--hostname new --network name=net,ip="+oldAddrs[0]+" -p 8083:8080")
	if got := next.Addrs(t, "ingress0"); !slices.Equal(got, oldMesh) {
		t.Fatalf("the new task has the mesh addresses %v; the test needs it to reuse %v", got, oldMesh)
	}
	harness.HostNamespace(h1).Reaches(t, harness.At(h1.Addr, 8083), "hello from new")
	for range 2 {
		// Nodes send no replies to the containers of a node that is down, but datagrams need none.
		harness.WaitFor(t, "a datagram to reach the task that was kept", func() (string, bool) { return "", delivers(t, client, keptVIP, kept) })
		host.Reaches(t, harness.At(stale.Addr, 8081), "hello from kept")
		if delivers(t, client, oldVIP, next) {
			t.Error("the virtual IP of the removed service leads to the new task")
		}
		if page, _ := host.Get(harness.At(stale.Addr, 8082)); page != "" {
			t.Errorf("the port of the removed service responds with %q", page)
		}
		restart()
	}

	harness.StartDaemon(t, stale)
	client.Reaches(t, harness.At(s.VIP(t, "new", "net"), 8080), "hello from new")
	host.Reaches(t, harness.At(stale.Addr, 8083), "hello from new")
}

// delivers reports whether a datagram that is sent to addr arrives at port 8080 of a namespace.
func delivers(t *testing.T, from harness.Namespace, addr string, to harness.Namespace) bool {
	t.Helper()
	var listener net.PacketConn
	harness.Must(t, to.Do(func() (err error) {
		listener, err = net.ListenPacket("udp4", ":8080")
		return err
	}))
	defer listener.Close()
	conn, err := from.Dial("udp", addr)
	harness.Must(t, err)
	defer conn.Close()
	_, err = conn.Write([]byte("hello"))
	harness.Must(t, errors.Join(err, listener.SetDeadline(time.Now().Add(harness.AttemptTime))))
	_, _, err = listener.ReadFrom(make([]byte, 16))
	return err == nil
}
