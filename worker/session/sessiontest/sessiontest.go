// Package sessiontest serves the sessions of workers in tests, also without TLS.
package sessiontest

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"

	"shoal/node/listener"
)

// Serve passes each connection of l to h as a node does. It returns once ctx has ended and all of them are closed.
func Serve(ctx context.Context, l net.Listener, h http.Handler) {
	var sessions sync.WaitGroup
	defer sessions.Wait()
	context.AfterFunc(ctx, func() { l.Close() })
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		sessions.Go(func() { serve(ctx, conn, h) })
	}
}

func serve(ctx context.Context, conn net.Conn, h http.Handler) {
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if encrypted, ok := conn.(*tls.Conn); ok && encrypted.HandshakeContext(ctx) != nil {
		return
	}
	listener.ServeSession(ctx, conn, h)
}
