package node

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/manager"
	"shoal/node/address"
	"shoal/node/statedir"
)

// maxTesters bounds the workers that the only manager asks.
const maxTesters = 3

// checkReachable refuses new addresses at which the nodes that respond cannot connect to this one.
// It passes if none responds, because an address must be changeable without the cluster.
func (m *member) checkReachable(ctx context.Context, before, next *statedir.Record) error {
	isUnchanged := next.Advertise == before.Advertise && next.Listen == before.Listen
	if isUnchanged || m.cfg.Network != nil {
		return nil
	}
	var wasAccepted atomic.Bool
	l, err := net.Listen("tcp", next.Listen)
	switch {
	case err == nil:
		var accepting sync.WaitGroup
		defer accepting.Wait()
		defer l.Close()
		accepting.Go(func() {
			if conn, err := l.Accept(); err == nil {
				wasAccepted.Store(true) // before the tester notices
				_ = conn.Close()        // nothing was sent
			}
		})
	case next.Listen != before.Listen && !address.ListensOnAll(before.Listen):
		return nil // the running listener has the port, but not the new address
	}
	if m.isMissedAt(ctx, next.Advertise) && !wasAccepted.Load() {
		return apierr.Precondition("other nodes cannot connect to %s, so nothing was changed: "+
			"check the address, and allow that TCP port in firewalls, security groups and routers", next.Advertise)
	}
	return nil
}

// isMissedAt reports whether other nodes have tried to connect to this one at addr, and none has succeeded.
func (m *member) isMissedAt(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*manager.ConnectBackTime)
	defer cancel()
	transport := manager.NewTransport(m.dialNode)
	defer transport.CloseIdleConnections()
	path := manager.PathConnectToWorker
	if m.role() == pki.RoleManager {
		path = manager.PathConnectToManager
	}
	var wasReached, wasMissed atomic.Bool
	var calls sync.WaitGroup
	for _, tester := range m.testers() {
		calls.Go(func() {
			request := noderpc.Post(tester, path, manager.ConnectBackRequest{Addr: addr})
			response, err := noderpc.Call[manager.ConnectBackResponse](ctx, transport.RoundTrip, request, 1<<10)
			switch {
			case err != nil:
			case response.Reached:
				wasReached.Store(true)
				cancel()
			default:
				wasMissed.Store(true)
			}
		})
	}
	calls.Wait()
	return wasMissed.Load() && !wasReached.Load()
}

// testers returns the addresses of the other managers, or of some workers if there are none.
func (m *member) testers() []string {
	own := m.record.Load()
	addrs := otherManagers(own)
	mgr := m.manager()
	if len(addrs) > 0 || mgr == nil {
		return addrs
	}
	for n := range mgr.View().Nodes() {
		if n.ID != own.NodeID && !n.ViaTunnel && len(addrs) < maxTesters {
			addrs = append(addrs, n.Addr)
		}
	}
	return addrs
}
