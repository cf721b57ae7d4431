package listener

import (
	"errors"
	"net"
	"testing"
)

func TestTenantsOfADoorComeAndGo(t *testing.T) {
	d := &door{conns: make(chan net.Conn), closed: make(chan struct{})}
	first := share(d)
	first.Close()
	if _, err := first.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a tenant that has left still accepts: %v", err)
	}
	second, ours := share(d), make(chan net.Conn, 1)
	near, far := net.Pipe()
	defer far.Close()
	go d.deliver(t.Context(), near)
	go func() {
		conn, _ := second.Accept()
		ours <- conn
	}()
	if got := <-ours; got != near {
		t.Errorf("the next tenant got %v", got)
	}
}
