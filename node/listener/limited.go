package listener

import (
	"net"

	"shoal/internal/limit"
)

// Limited closes connections beyond the limits for unauthenticated peers, so that they
// cannot use up the daemon's file descriptors.
type Limited struct {
	net.Listener
	Limits *limit.Connections
}

// Accept implements net.Listener.
func (l Limited) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if counted := l.Limits.Enter(conn); counted != nil {
			return counted, nil
		}
		conn.Close()
	}
}
