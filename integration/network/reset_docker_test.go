//go:build docker

package network

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/integration/harness"
)

// reusedPort stops a task while it has unread data, so that it resets its connection. A
// client that connects again from the same port must reach the replacement task.
func reusedPort(t *testing.T, s *harness.Site) {
	via := s.Host(1)
	s.CreateService(t, "reset", "--publish 8081:8080 --constraint node.hostname==h4 --update-order start-first --stop-grace-period 1s")
	s.Converged(t, via, "reset", 1)
	address := net.JoinHostPort(s.Host(5).Addr, "8081")
	harness.WaitFor(t, address+" to respond", func() (string, bool) {
		_, _, err := harness.Ask(t.Context(), "http://"+address+"/")
		return fmt.Sprint(err), err == nil
	})
	send := func(from net.Addr, request string) net.Conn {
		dialer := net.Dialer{LocalAddr: from, Timeout: 5 * time.Second}
		conn, err := dialer.DialContext(t.Context(), "tcp", address)
		harness.Must(t, err)
		t.Cleanup(func() { conn.Close() })
		harness.Must(t, conn.SetDeadline(time.Now().Add(2*time.Minute)))
		_, err = io.WriteString(conn, request)
		harness.Must(t, err)
		return conn
	}

	unread := strings.Repeat("x", 16<<10) // more than the server buffers
	first := send(nil, "GET /sleep?d=1h HTTP/1.1\r\nHost: reset\r\n\r\n"+unread)
	harness.Shoal(t, via, "service", "update", "-d", "--env-add", "VERSION=2", "reset")
	if _, err := io.ReadAll(first); !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("the connection to the old task ends with %v, want a reset", err)
	}
	first.Close()

	response, err := io.ReadAll(send(first.LocalAddr(), "GET / HTTP/1.0\r\n\r\n"))
	if err != nil || !strings.Contains(string(response), "version 2") {
		t.Errorf("the response is %q: %v, want one from the replacement task", response, err)
	}
	harness.Shoal(t, via, "service", "rm", "reset")
	s.AwaitEmpty(t, "reset")
}
