//go:build docker

package network

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"shoal/integration/harness"
)

// frozenHost has clients that wait for a task whose host freezes. Those on another node must get a reset.
// Those on the same host must keep their connections, and notice when the task closes them.
func frozenHost(t *testing.T, s *harness.Site) {
	via := s.Host(1)
	frozen := s.Host(3) // a manager, which replays that it was down
	s.RunService(t, frozen, "echo", "--network front --publish 7000:7000 --env ECHO_ADDR=:7000")
	vip := harness.At(s.VIP(t, "echo", "front"), 7000)
	remote := []*held{
		holdIdle(t, s.TaskNamespace(t, via, "client"), vip),
		holdIdle(t, harness.HostNamespace(via), harness.At(via.Addr, 7000)),
		holdIdle(t, harness.HostNamespace(s.Host(2)), harness.At(via.Addr6, 7000)),
	}
	local := []*held{
		holdIdle(t, s.TaskNamespace(t, frozen, "client"), vip),
		holdIdle(t, harness.HostNamespace(frozen), harness.At(frozen.Addr, 7000)),
	}

	harness.Must(t, frozen.Freeze())
	s.AwaitDown(t, via, frozen)
	for _, c := range remote {
		harness.Must(t, c.conn.SetDeadline(time.Now().Add(harness.Patience))) // or one that hangs fails them all
		if _, err := c.in.ReadByte(); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("a client on another node: %v, want a reset", err)
		}
	}
	harness.Must(t, frozen.Thaw())
	s.AwaitReady(t, via, len(s.Hosts()))
	harness.Shoal(t, via, "service", "rm", "echo")
	for _, c := range local {
		harness.Must(t, c.conn.SetDeadline(time.Now().Add(harness.Patience)))
		if _, err := c.in.ReadByte(); !errors.Is(err, io.EOF) {
			t.Errorf("a client on the frozen host: %v, want the task to close the connection", err)
		}
	}
	s.AwaitEmpty(t, "echo")
}

// holdIdle returns a working connection without keepalives.
func holdIdle(t *testing.T, from harness.Namespace, addr string) *held {
	t.Helper()
	var conn net.Conn
	dialer := net.Dialer{Timeout: harness.AttemptTime, KeepAlive: -1}
	harness.WaitFor(t, "a connection to "+addr, func() (string, bool) {
		err := from.Do(func() (err error) {
			conn, err = dialer.DialContext(t.Context(), "tcp", addr)
			return err
		})
		return fmt.Sprint(err), err == nil
	})
	t.Cleanup(func() { conn.Close() })
	c := &held{conn: conn, in: bufio.NewReader(conn)}
	_, err := c.echo("hello", harness.Patience)
	harness.Must(t, err)
	return c
}
