package node

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/net/pki"
	"shoal/node/address"
	"shoal/node/listener"
	"shoal/node/statedir"
)

const (
	// connectTime is what the host that has this node's address gets to answer. One
	// that is there does within a round trip; mostly there is none.
	connectTime = time.Second
	// knockTime is what a daemon on it gets to say who it is: it may be busy.
	knockTime = 10 * time.Second
)

// checkCopy refuses to be a node that is another machine: its state directory was
// copied, with the whole disk as a rule. Two managers with one identity could vote
// twice, so this comes before anything else is said. The managers refuse a second
// session of a node, too, but only once there is one.
//
// What was found to be a copy stays one: the node itself may be restarting.
func (m *member) checkCopy(ctx context.Context) error {
	r := *m.record.Load()
	was, here := r.Copy, m.cfg.Machine
	r.Copy = ""
	if !m.cfg.Moved {
		r.Copy = whyCopy(r, was, here, address.IsLocal(r.Advertise), func() bool { return m.answers(ctx, &r) })
	}
	if r.Copy == "" && here != "" {
		r.Machine = here
	}
	if r.Copy != was {
		if err := r.Save(m.cfg.dir().Record()); err != nil {
			return err
		}
	}
	m.record.Store(&r)
	if r.Copy == "" {
		return nil
	}
	return fmt.Errorf("state directory %s is a copy from node %s: %s. Run `shoal leave --force` here and join as a new node; if this machine replaces the original, start `shoal daemon --moved` once: %w",
		m.cfg.StateDir, r.NodeID, r.Copy, errdefs.ErrConflict)
}

// whyCopy says why a node's directory is a copy on the machine here, and what was
// said before; "": it is none. local: this machine has the node's address.
func whyCopy(r statedir.Record, was, here string, local bool, answers func() bool) string {
	switch {
	case was != "":
		return was
	case r.Machine != "" && here != "" && r.Machine != here && !local:
		return "it was created on another machine, with address " + r.Advertise
	case answers():
		return "the original node is running at " + r.Advertise
	}
	return ""
}

// answers reports whether a daemon with this node's identity listens where this
// one has yet to begin.
func (m *member) answers(ctx context.Context, r *statedir.Record) bool {
	ctx, cancel := context.WithTimeout(ctx, knockTime)
	defer cancel()
	dialer := tlsDialer(pki.Client{Credential: m.credential.Load(), Protocols: []string{listener.ProtocolRPC}, NodeID: r.NodeID})
	dialer.NetDialer = &net.Dialer{Timeout: connectTime}
	conn, err := pki.DialTLS(pki.WithDialer(ctx, m.cfg.Network), dialer, r.Advertise) // not its own listener
	if err != nil {
		return false
	}
	_ = conn.Close() // nothing was sent
	return true
}

// machineID names the machine by its firmware, which a copy of a virtual machine
// does not share; "": it has no name.
func machineID() string {
	id, err := os.ReadFile("/sys/class/dmi/id/product_uuid")
	if err != nil {
		return ""
	}
	return strings.ToLower(strings.TrimSpace(string(id)))
}
