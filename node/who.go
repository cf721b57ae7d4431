package node

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os/user"
	"strconv"

	"golang.org/x/sys/unix"

	"shoal/internal/pki"
)

type peerKey struct{}

// withPeer notes which user of this machine is at the other end of the socket.
func withPeer(ctx context.Context, conn net.Conn) context.Context {
	socket, ok := conn.(*net.UnixConn)
	if !ok {
		return ctx
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return ctx
	}
	var peer *unix.Ucred
	if raw.Control(func(fd uintptr) { peer, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }) != nil || err != nil {
		return ctx
	}
	return context.WithValue(ctx, peerKey{}, peer.Uid)
}

// who names the maker of a request, for the audit log: by certificate, or by the
// user at the other end of the socket.
func (n *Node) who(r *http.Request) string {
	if r.TLS != nil {
		if peer, err := pki.PeerIdentity(*r.TLS); err == nil {
			return peer.String()
		}
	}
	uid, ok := r.Context().Value(peerKey{}).(uint32)
	if !ok {
		return "unknown"
	}
	name := fmt.Sprint("uid ", uid)
	if found, err := user.LookupId(strconv.FormatUint(uint64(uid), 10)); err == nil {
		name += " (" + found.Username + ")"
	}
	if m, _ := n.current(); m != nil {
		name += " on node " + m.record.Load().NodeID
	}
	return name
}
