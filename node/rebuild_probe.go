package node

import (
	"context"
	"crypto/tls"
	"sync"
	"time"

	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// oldManagerWait is how long a rebuild waits for hosts that drop packets. It allows for one lost SYN.
const oldManagerWait = 2 * time.Second

// checkOldCluster refuses a rebuild while a manager of the backup's cluster responds. It calls all nodes, because
// any may have been promoted since. New hosts may have their addresses, but not their node IDs.
func (n *Node) checkOldCluster(ctx context.Context, backup *state.View) error {
	root, err := pki.ParseCert(backup.Cluster().RootCert)
	if err != nil {
		return err
	}
	var self string
	if m, _ := n.current(); m != nil {
		self = m.record.Load().NodeID
	}
	config := pki.AnonymousTLS("", root) // accepts only the cluster's managers
	config.NextProtos = []string{pki.JoinProtocol}
	ctx, cancel := context.WithTimeout(pki.WithDialer(ctx, n.cfg.Network), oldManagerWait)
	defer cancel()
	var refusal error
	var first sync.Once
	var calls sync.WaitGroup
	for old := range backup.Nodes() {
		calls.Go(func() {
			nodeID := managerAt(ctx, old.Addr, config)
			if nodeID == self || backup.Node(nodeID) == nil {
				return
			}
			first.Do(func() {
				refusal = apierr.Conflict(`the old cluster still runs: its manager %s responds at %s; `+
					`switch its hosts off, or keep it and add this host with "shoal node add"`, query.HostnameOf(backup, nodeID), old.Addr)
			})
			cancel()
		})
	}
	calls.Wait()
	return refusal
}

// managerAt returns the node ID of the manager that responds at an address, or "".
func managerAt(ctx context.Context, addr string, config *tls.Config) string {
	conn, err := pki.DialTLS(ctx, &tls.Dialer{Config: config}, addr)
	if err != nil {
		return ""
	}
	defer conn.Close()
	peer, _ := pki.PeerIdentity(conn.(*tls.Conn).ConnectionState()) // the handshake has checked it
	return peer.NodeID
}
