package manager

import (
	"context"
	"net"
	"net/http"
	"time"

	"shoal/core/noderpc"
	"shoal/internal/net/wire"
)

// pollPingAfter is longer than the period of the polls, whose responses prove that the connection works.
const pollPingAfter = 12 * time.Second

// nodeTransport keeps polls on their own connections. The others are pinged every second for as long
// as they are open, which the polls would make forever.
type nodeTransport struct{ calls, polls *wire.Transport }

func newNodeTransport(dial func(ctx context.Context, addr, protocol string) (net.Conn, error)) nodeTransport {
	t := nodeTransport{calls: newForwardingTransport(dial), polls: newForwardingTransport(dial)}
	t.polls.HTTP2.SendPingTimeout = pollPingAfter
	return t
}

// RoundTrip implements http.RoundTripper.
func (t nodeTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if noderpc.IsPoll(r.Context()) {
		return t.polls.RoundTrip(r)
	}
	return t.calls.RoundTrip(r)
}

func (t nodeTransport) closeIdleConnections() {
	t.calls.CloseIdleConnections()
	t.polls.CloseIdleConnections()
}
