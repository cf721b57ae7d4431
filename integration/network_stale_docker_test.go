//go:build docker

package integration

import (
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

// A node whose daemon is stopped keeps forwarding to addresses that are released meanwhile.
func TestStaleNodeReachesNoOtherService(t *testing.T) {
	t.Parallel()
	s := formSite(t, 2, 1)
	h1, stale := s.Host(1), s.Host(2)
	shoal(t, h1, "network", "create", "--subnet", "10.77.0.0/24", "--attachable", "net")
	docker(t, stale, "run", "-d", "--name", "client", "--network", "net", image)
	client, host := s.containerNamespace(t, stale, "client"), hostNamespace(stale)
	kept := s.runService(t, h1, "kept", "--hostname kept --network net -p 8081:8080")
	old := s.runService(t, h1, "old", "--hostname old --network net -p 8082:8080")
	oldAddrs, oldVIP, keptVIP := old.addrs(t, "eth0"), at(s.vip(t, "old", "net"), 8080), at(s.vip(t, "kept", "net"), 8080)
	oldMesh := old.addrs(t, "ingress0")
	client.reaches(t, oldVIP, "hello from old")
	host.reaches(t, at(stale.Addr, 8082), "hello from old")

	ok(t, stale.Daemon().Stop(t.Context()))
	shoal(t, h1, "service", "rm", "old")
	waitFor(t, "the old task to end", func() (string, bool) {
		out := docker(t, h1, "ps", "-aq", "--filter", "name=old")
		return out, strings.TrimSpace(out) == ""
	})
	restart := func() {
		ok(t, h1.Daemon().Stop(t.Context()))
		restartDaemon(t, h1)
		waitFor(t, "the manager to lead", func() (string, bool) {
			out, err := h1.Shoal(t.Context(), "node", "update", "--label-add", "checked=yes", stale.Name)
			return out, err == nil
		})
	}
	restart() // it forgets which mesh addresses were released
	next := s.runService(t, h1, "new", "--hostname new --network name=net,ip="+oldAddrs[0]+" -p 8083:8080")
	if got := next.addrs(t, "ingress0"); !slices.Equal(got, oldMesh) {
		t.Fatalf("the new task has the mesh addresses %v; the test needs it to reuse %v", got, oldMesh)
	}
	hostNamespace(h1).reaches(t, at(h1.Addr, 8083), "hello from new")
	for range 2 {
		// Nodes send no replies to the containers of a node that is down, but datagrams need none.
		waitFor(t, "a datagram to reach the task that was kept", func() (string, bool) { return "", delivers(t, client, keptVIP, kept) })
		host.reaches(t, at(stale.Addr, 8081), "hello from kept")
		if delivers(t, client, oldVIP, next) {
			t.Error("the virtual IP of the removed service leads to the new task")
		}
		if page, _ := host.get(at(stale.Addr, 8082)); page != "" {
			t.Errorf("the port of the removed service responds with %q", page)
		}
		restart()
	}

	restartDaemon(t, stale)
	client.reaches(t, at(s.vip(t, "new", "net"), 8080), "hello from new")
	host.reaches(t, at(stale.Addr, 8083), "hello from new")
}

// delivers reports whether a datagram that is sent to addr arrives at port 8080 of a namespace.
func delivers(t *testing.T, from namespace, addr string, to namespace) bool {
	t.Helper()
	var listener net.PacketConn
	ok(t, to.do(func() (err error) {
		listener, err = net.ListenPacket("udp4", ":8080")
		return err
	}))
	defer listener.Close()
	conn, err := from.dial("udp", addr)
	ok(t, err)
	defer conn.Close()
	_, err = conn.Write([]byte("hello"))
	ok(t, errors.Join(err, listener.SetDeadline(time.Now().Add(attemptTime))))
	_, _, err = listener.ReadFrom(make([]byte, 16))
	return err == nil
}
