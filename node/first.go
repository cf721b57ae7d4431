package node

import (
	"context"
	"errors"
	"os"
	"time"

	"shoal/internal/pki"
	"shoal/manager/ca"
	"shoal/node/statedir"
	"shoal/raftstore/state"
)

// firstManager makes this node's identity in a cluster that has no other manager.
func (n *Node) firstManager(ctx context.Context, cluster *state.Cluster, addrs addresses, availability string) (*state.Node, *pki.Credential, error) {
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		return nil, nil, err
	}
	first, certPEM, err := ca.FirstNode(ctx, cluster, pki.JoinRequest{
		CSR: csrPEM, Addr: addrs.advertise, GossipAddr: n.gossipAddr(addrs), Hostname: hostname(), Availability: availability,
		DataPathAddr: addrs.dataPath.Addr,
	}, time.Now())
	if err != nil {
		return nil, nil, err
	}
	credential, err := n.newCredential(keyPEM, certPEM, cluster.RootCert)
	return first, credential, err
}

// firstRecord is what the only manager of a cluster remembers, and the key that
// seals what it has on disk.
func (n *Node) firstRecord(cluster *state.Cluster, credential *pki.Credential, addrs addresses) (*statedir.Record, []byte, error) {
	r := n.newRecord(credential.Identity(), addrs)
	r.Managers = []pki.Manager{{NodeID: r.NodeID, Addr: addrs.advertise}}
	key, _, err := statedir.LoadDataKey(n.cfg.dir().DataKey(), nil)
	if err != nil {
		return nil, nil, err
	}
	return r, key, errors.Join(r.SealGossipKeys(key, cluster.GossipKeys), r.MakeTunnelKey(key))
}

// comeUp starts the only manager of a cluster and waits until it leads.
func (n *Node) comeUp(ctx context.Context, m *member) (nodeID string, err error) {
	n.start(m)
	// The record is what makes the membership last, so it comes after the
	// cluster has come up: nobody else knows of one that has not.
	if err := n.awaitReady(ctx, m); err != nil {
		err = n.notUp(m, err)
		n.stop(m)
		return "", errors.Join(err, n.cfg.dir().Wipe())
	}
	if err := m.saveRecord(); err != nil {
		n.stop(m)
		return "", errors.Join(err, n.cfg.dir().Wipe())
	}
	return m.record.Load().NodeID, os.RemoveAll(n.cfg.dir().Unfinished())
}
