package listener

import (
	"context"
	"net"
	"net/http"
	"testing"
)

// When a node restarts its run, the listener can close before Serve sees the cancellation.
// A connection that outlived Serve would stay in the leader's pool and fail all its calls.
func TestServeClosesConnectionsIfTheListenerClosesFirst(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	served := make(chan error, 1)
	go func() { served <- Serve(ctx, l, http.NotFoundHandler(), nil) }()
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	call := func() error {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodHead, "http://"+l.Addr().String(), http.NoBody)
		if err != nil {
			return err
		}
		response, err := transport.RoundTrip(request)
		if err != nil {
			return err
		}
		return response.Body.Close()
	}
	err = call()
	if err != nil {
		t.Fatal(err)
	}

	l.Close()
	<-served
	cancel()
	if call() == nil {
		t.Error("a connection is still served after Serve has returned")
	}
}
