package node

import (
	"context"
	"net"
	"net/http"
	"os/user"
	"strconv"

	"golang.org/x/sys/unix"

	"shoal/api/route"
	"shoal/manager/authz"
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

// socketUser identifies the user at the other end of the socket.
func (n *Node) socketUser(r *http.Request) authz.Caller {
	uid, ok := r.Context().Value(peerKey{}).(uint32)
	if !ok {
		return authz.Caller{}
	}
	id := strconv.FormatUint(uint64(uid), 10)
	name := "uid " + id
	if found, err := user.LookupId(id); err == nil {
		name += " (" + found.Username + ")"
	}
	if m, _ := n.current(); m != nil {
		name += " on node " + m.record.Load().NodeID
	}
	return authz.Caller{Role: route.Local, Name: id, Description: name}
}
