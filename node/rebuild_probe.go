package node

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// oldManagerWait is how long a rebuild waits for hosts that drop packets. It allows for one lost SYN.
const oldManagerWait = 2 * time.Second

// checkOldCluster refuses a rebuild while a manager of the backup's cluster responds. It calls all nodes, because
// any may have been promoted since. New hosts may have their addresses, but not their node IDs. It returns the
// changes that mark the unreachable managers as down, so that the rebuild need not wait for their heartbeats.
// Workers get that time, because one that has survived has newer data than its backups.
func (n *Node) checkOldCluster(ctx context.Context, backup *state.View) (down []state.Change, _ error) {
	root, err := pki.ParseCert(backup.Cluster().RootCert)
	if err != nil {
		return nil, err
	}
	var self string
	if m, _ := n.current(); m != nil {
		self = m.record.Load().NodeID
	}
	config := pki.AnonymousTLS("", root) // accepts only the cluster's managers
	config.NextProtos = []string{pki.JoinProtocol}
	ctx, cancel := context.WithTimeout(pki.WithDialer(ctx, n.cfg.Network), oldManagerWait)
	defer cancel()
	nodes := slices.Collect(backup.Nodes())
	managers := make([]string, len(nodes))
	errs := make([]error, len(nodes))
	var calls sync.WaitGroup
	for i, old := range nodes {
		calls.Go(func() { managers[i], errs[i] = managerAt(ctx, old.Addr, config) })
	}
	calls.Wait()
	for i, old := range nodes {
		if managers[i] != self && backup.Node(managers[i]) != nil {
			return nil, apierr.Conflict(`the old cluster still runs: its manager %s responds at %s; `+
				`switch its hosts off, or keep it and add this host with "shoal node add"`, query.HostnameOf(backup, managers[i]), old.Addr)
		}
		wasManager := old.Spec.Role == swarm.NodeRoleManager
		if wasManager && old.ID != self && !old.ViaTunnel && isUnreachable(errs[i]) {
			next := *old
			next.Status.State = swarm.NodeStateDown
			next.DownSince = time.Now().UTC()
			down = append(down, state.Put(&next))
		}
	}
	return down, nil
}

// managerAt returns the node ID of the manager that responds at an address.
func managerAt(ctx context.Context, addr string, config *tls.Config) (string, error) {
	conn, err := pki.DialTLS(ctx, &tls.Dialer{Config: config}, addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	peer, err := pki.PeerIdentity(conn.(*tls.Conn).ConnectionState())
	return peer.NodeID, err
}

// isUnreachable is false for a refused connection, because that host runs, and its daemon may be restarting.
func isUnreachable(err error) bool {
	failure, ok := errors.AsType[*net.OpError](err)
	return ok && failure.Op == "dial" && !errors.Is(err, syscall.ECONNREFUSED)
}
