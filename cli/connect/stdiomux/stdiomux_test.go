package stdiomux

import (
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"sync"
	"testing"
)

type pipeEnd struct{ net.Conn }

func (pipeEnd) CloseWrite() error { return nil }

// connect returns a client, and the socket that its connections reach.
func connect(t *testing.T) (*Client, net.Listener) {
	t.Helper()
	listener, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	near, far := net.Pipe()
	served := make(chan error)
	go func() { served <- Serve(t.Context(), far, far, listener.Addr().String()) }()
	t.Cleanup(func() {
		near.Close()
		listener.Close()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	client, err := NewClient(t.Context(), pipeEnd{near})
	if err != nil {
		t.Fatal(err)
	}
	return client, listener
}

func open(t *testing.T, client *Client, listener net.Listener) (near, far net.Conn) {
	t.Helper()
	near = client.Dial()
	far, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		near.Close()
		far.Close()
	})
	return near, far
}

func TestResponsesFollowTheEndOfInput(t *testing.T) {
	client, listener := connect(t)
	var nears, fars [300]net.Conn // more than HTTP/2 allows by default
	for i := range nears {
		nears[i], fars[i] = open(t, client, listener)
	}
	for i, near := range nears {
		fmt.Fprint(near, i)
		near.(Stream).CloseWrite()
		request, _ := io.ReadAll(fars[i])
		fmt.Fprintf(fars[i], "got %s", request)
		fars[i].Close()
		if response, err := io.ReadAll(near); string(response) != fmt.Sprint("got ", i) || err != nil {
			t.Fatalf("connection %d: %q, %v", i, response, err)
		}
	}
}

func TestUnreadConnectionsBlockNoOthers(t *testing.T) {
	client, listener := connect(t)
	window := make([]byte, settings().MaxReceiveBufferPerStream)
	for range 4 {
		near, far := open(t, client, listener)
		near.Write(window)
		far.Write(window)
	}
	near, far := open(t, client, listener)
	go near.Write(window)
	if n, err := io.CopyN(io.Discard, far, int64(len(window))); err != nil {
		t.Errorf("%d bytes arrived: %v", n, err)
	}
}

func TestCloseEndsBothSides(t *testing.T) {
	client, listener := connect(t)
	near, far := open(t, client, listener)
	var copies sync.WaitGroup
	copies.Go(func() {
		for err := error(nil); err == nil; {
			_, err = far.Write([]byte("a log line\n"))
		}
	})
	near.Read(make([]byte, 1))
	copies.Go(func() { io.Copy(io.Discard, near) })
	near.Close()
	copies.Wait()
	if _, err := near.Write([]byte("late")); err == nil {
		t.Error("a closed connection accepts writes")
	}

	near, far = open(t, client, listener)
	far.Close()
	if _, err := near.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("read after the daemon has closed: %v", err)
	}
}

func TestStoppedDaemon(t *testing.T) {
	client, listener := connect(t)
	listener.Close()
	conn := client.Dial()
	defer conn.Close()
	_, readErr := conn.Read(make([]byte, 1))
	_, writeErr := conn.Write([]byte("request"))
	if !errors.Is(readErr, ErrNoDaemon) || !errors.Is(writeErr, ErrNoDaemon) || !client.HasResponded() {
		t.Errorf("read: %v; write: %v", readErr, writeErr)
	}
}
