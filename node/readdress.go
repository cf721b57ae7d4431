package node

import (
	"context"
	"errors"
	"net"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/internal/wakeup"
	"shoal/node/address"
	"shoal/node/statedir"
	"shoal/overlay/link"
)

// errReaddressed ends a run of a member so that the next one begins at the new
// address.
var errReaddressed = errors.New("node address changed")

// readdress looks where this node should listen and be reached now: as the
// request to init or join said, else as the daemon's flags say, else at the
// machine's only address. What cannot be told leaves everything as it is.
func (m *member) readdress() (changed bool) {
	changed = m.refreshDataPath()
	r := m.record.Load()
	if r.Asked == nil { // by a version that did not note it
		return changed
	}
	now, err := m.node.addresses(r.Asked.Listen, r.Asked.Advertise, otherManagers(r)...)
	// A manager may have chosen the address at the join.
	keepsDefault := now.IsDefault && (r.BehindNAT || address.IsLocal(r.Advertise))
	if err != nil || now.Listen == r.Listen && (now.Advertise == r.Advertise || keepsDefault) {
		return changed
	}
	m.log.Warn("node address changed", "listen", now.Listen, "advertise", now.Advertise, "was_listen", r.Listen, "was_advertise", r.Advertise)
	now.BehindNAT = !address.IsLocal(now.Advertise)
	m.remember(func(r *statedir.Record) { setAddresses(r, now) })
	return true
}

// usableListenAddr replaces a listen address that the host has lost with loopback. The node then still runs its tasks
// and reaches itself, and is exposed on no network that the user has not chosen.
func (m *member) usableListenAddr() string {
	listen := m.record.Load().Listen
	if m.cfg.Network != nil || address.ListensOnAll(listen) || address.IsLocal(listen) {
		return listen
	}
	_, port, _ := net.SplitHostPort(listen) // checked when it was chosen
	return net.JoinHostPort("127.0.0.1", port)
}

// listenAddrHasReturned reports whether the node can leave the fallback of usableListenAddr.
func (m *member) listenAddrHasReturned() bool {
	listen := m.record.Load().Listen
	return *m.listening.Load() != listen && address.IsLocal(listen)
}

// addressQuiet gathers the steps of one change, as of an old address that goes
// and a new one that comes.
const addressQuiet = 500 * time.Millisecond

// watchAddress ends the run when the machine's addresses have changed so that
// this node has another one.
func (m *member) watchAddress(ctx context.Context) error {
	if m.cfg.Network != nil { // the addresses of the host do not matter
		return nil
	}
	g, ctx := errgroup.WithContext(ctx)
	events := make(chan struct{}, 1)
	g.Go(func() error {
		return link.WatchAddresses(ctx, m.log, func() {
			wakeup.Send(events)
		})
	})
	g.Go(func() error {
		var quiet <-chan time.Time
		if *m.listening.Load() != m.record.Load().Listen { // it may have returned before the watch began
			quiet = time.After(addressQuiet)
		}
		for {
			select {
			case <-events:
				quiet = time.After(addressQuiet)
			case <-quiet:
				quiet = nil
				if m.readdress() || m.listenAddrHasReturned() {
					return errReaddressed
				}
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	})
	return g.Wait()
}

// refreshDataPath follows the address of the data path interface. While the
// interface has no address, the last one stays in use.
func (m *member) refreshDataPath() (changed bool) {
	previous := m.record.Load().DataPath
	current, err := address.ResolveDataPath(previous.Requested)
	if err != nil || current == previous {
		return false
	}
	m.log.Warn("data path address changed", "interface", current.Requested, "address", current.Addr, "previous", previous.Addr)
	m.remember(func(r *statedir.Record) { r.DataPath = current })
	return true
}
