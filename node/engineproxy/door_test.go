package engineproxy

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/internal/test/tiertest"
)

func TestDialInside(t *testing.T) {
	runtime.LockOSThread() // the main thread may be in a network of its own by now
	defer runtime.UnlockOSThread()
	self := unix.Gettid()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if conn, err := l.Accept(); err == nil {
			fmt.Fprintln(conn, "hello")
			conn.Close()
		}
	}()
	port := uint16(l.Addr().(*net.TCPAddr).Port) //nolint:gosec // a port
	conn, err := dialInside(context.Background(), self, port)
	if errors.Is(err, unix.EPERM) {
		tiertest.Unavailable(t, errors.New("only root may enter networks"))
	}
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if line, err := bufio.NewReader(conn).ReadString('\n'); line != "hello\n" || err != nil {
		t.Errorf("%q, %v", line, err)
	}
	l.Close()
	if conn, err := dialInside(context.Background(), self, port); err == nil {
		conn.Close()
		t.Error("a port that nobody listens on answers")
	}
	if _, err := dialInside(context.Background(), 1<<30, port); err == nil || !strings.Contains(err.Error(), "has exited") {
		t.Errorf("a process that is not there: %v", err)
	}
}
