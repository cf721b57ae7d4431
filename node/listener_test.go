package node

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/internal/limit"
	"shoal/internal/net/pki"
	"shoal/node/listener"
)

// hall is a node's listener with its doors, and the cluster around it.
type hall struct {
	t     testing.TB
	root  *pki.Root
	doors *listener.Doors
}

// newHall opens doors for these protocols, or for all.
func newHall(t testing.TB, protocols ...string) *hall {
	t.Helper()
	if len(protocols) == 0 {
		protocols = []string{listener.ProtocolRaft, listener.ProtocolSession, listener.ProtocolRPC, listener.ProtocolJoin, listener.ProtocolHTTP}
	}
	before := goleak.IgnoreCurrent()
	t.Cleanup(func() { goleak.VerifyNone(t, before) })
	root, err := pki.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	h := &hall{t: t, root: root}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m := &member{}
	h.doors = listener.NewDoors(l, pki.ServerTLS(pki.Server{
		Credential: h.credential("here", pki.RoleManager), Protocols: protocols,
		Anonymous: []string{listener.ProtocolJoin}, Allow: m.allow,
	}), limit.NewConnections(nil), slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- h.doors.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Errorf("Run: %v", err)
		}
	})
	return h
}

func (h *hall) credential(node string, role pki.Role) *pki.Credential {
	h.t.Helper()
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		h.t.Fatal(err)
	}
	certPEM, err := h.root.Sign(csrPEM, pki.Identity{NodeID: node, Role: role, ClusterID: "c1"}, time.Hour, time.Now())
	if err != nil {
		h.t.Fatal(err)
	}
	c, err := pki.NewCredential("", nil, keyPEM, certPEM, h.root.CertPEM)
	if err != nil {
		h.t.Fatal(err)
	}
	return c
}

// greet serves one connection at a door: it sends the name of the door.
func (h *hall) greet(protocol string) {
	l := h.doors.Door(protocol)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, protocol) // the test sees what is missing
	}()
}

// dial returns what a peer reads that asks for a protocol, or how it fails.
func (h *hall) dial(c *tls.Config) (string, error) {
	conn, err := tls.Dial("tcp", h.doors.Door(listener.ProtocolRPC).Addr().String(), c)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	text, err := io.ReadAll(conn)
	return string(text), err
}

func TestConnectionsComeToTheDoorOfTheirProtocol(t *testing.T) {
	h := newHall(t)
	for _, protocol := range []string{listener.ProtocolRaft, listener.ProtocolSession, listener.ProtocolRPC, listener.ProtocolJoin, listener.ProtocolHTTP} {
		h.greet(protocol)
		got, err := h.dial(pki.ClientTLS(pki.Client{Credential: h.credential("m1", pki.RoleManager), Protocols: []string{protocol}}))
		if err != nil || got != protocol {
			t.Errorf("%s: read %q, %v", protocol, got, err)
		}
	}
	h.greet(listener.ProtocolHTTP)
	got, err := h.dial(pki.ClientTLS(pki.Client{Credential: h.credential("alice", pki.RoleClient)}))
	if err != nil || got != listener.ProtocolHTTP {
		t.Errorf("no protocol: read %q, %v", got, err)
	}
}

func TestDoorsByRole(t *testing.T) {
	h := newHall(t)
	for _, c := range []struct {
		protocol string
		role     pki.Role
		open     bool
	}{
		{listener.ProtocolRaft, pki.RoleManager, true},
		{listener.ProtocolRaft, pki.RoleWorker, false},
		{listener.ProtocolRaft, pki.RoleClient, false},
		{listener.ProtocolSession, pki.RoleManager, true},
		{listener.ProtocolSession, pki.RoleWorker, true},
		{listener.ProtocolSession, pki.RoleClient, false},
		{listener.ProtocolRPC, pki.RoleManager, true},
		{listener.ProtocolRPC, pki.RoleWorker, true},
		{listener.ProtocolRPC, pki.RoleClient, false},
		{listener.ProtocolHTTP, pki.RoleManager, true},
		{listener.ProtocolHTTP, pki.RoleWorker, false},
		{listener.ProtocolHTTP, pki.RoleClient, true},
	} {
		h.greet(c.protocol)
		got, err := h.dial(pki.ClientTLS(pki.Client{Credential: h.credential("x", c.role), Protocols: []string{c.protocol}}))
		if open := err == nil && got == c.protocol; open != c.open {
			t.Errorf("%s as %s: read %q, %v; open should be %v", c.protocol, c.role, got, err, c.open)
		}
	}
}

func TestOnlyTheJoinDoorIsOpenWithoutACertificate(t *testing.T) {
	h := newHall(t)
	for _, protocol := range []string{listener.ProtocolRaft, listener.ProtocolSession, listener.ProtocolRPC, listener.ProtocolHTTP, listener.ProtocolJoin} {
		h.greet(protocol)
		got, err := h.dial(&tls.Config{InsecureSkipVerify: true, NextProtos: []string{protocol}}) //nolint:gosec // a stranger's view
		if open := err == nil && got == protocol; open != (protocol == listener.ProtocolJoin) {
			t.Errorf("%s: read %q, %v", protocol, got, err)
		}
	}
}

func TestConnectionsOfAnotherClusterAreRefused(t *testing.T) {
	h, other := newHall(t), newHall(t)
	h.greet(listener.ProtocolRPC)
	c := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{listener.ProtocolRPC}, GetClientCertificate: other.credential("m1", pki.RoleManager).GetClientCertificate} //nolint:gosec // an attacker's
	if got, err := h.dial(c); err == nil && got != "" {
		t.Errorf("read %q", got)
	}
}
