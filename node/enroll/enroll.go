// Package enroll gives a node its identity in a cluster, and writes it to the state directory:
// as the first manager of a new or restored cluster, or by joining one. It starts nothing.
package enroll

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/net/pki"
	"shoal/manager/controller/ca"
	"shoal/node/address"
	"shoal/node/statedir"
	"shoal/raftstore/state"
)

// Enrollment is one attempt to enter a cluster. After a failure, the caller must wipe Dir.
type Enrollment struct {
	Dir        statedir.Dir
	Addrs      address.Set
	GossipPort int
	Level      int // the highest feature level that the node understands
	Machine    string
	Log        *slog.Logger
	Warn       func(warnings []string) // receives those of the manager that admits the node; optional
	// DialBack lets the manager test whether it can reach the node before it admits it.
	DialBack bool
}

// First is the only manager of a cluster.
type First struct {
	Node    *state.Node
	Record  *statedir.Record // not saved yet
	DataKey []byte
}

// FirstManager creates this node's identity in a cluster that has no other manager.
func (e Enrollment) FirstManager(ctx context.Context, cluster *state.Cluster, availability swarm.NodeAvailability) (*First, error) {
	if err := e.Dir.Begin(); err != nil {
		return nil, err
	}
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		return nil, err
	}
	request := e.request(availability)
	request.CSR = csrPEM
	node, certPEM, err := ca.FirstNode(ctx, cluster, request, time.Now())
	if err != nil {
		return nil, err
	}
	identity, key, err := writeCredential(e.Dir, keyPEM, certPEM, cluster.RootCert)
	if err != nil {
		return nil, err
	}
	r := e.NewRecord(identity)
	r.Managers = []pki.Manager{{NodeID: r.NodeID, Addr: r.Advertise}}
	return &First{node, r, key}, errors.Join(r.SealGossipKeys(key, cluster.GossipKeys), r.MakeTunnelKey(key))
}

func (e Enrollment) request(availability swarm.NodeAvailability) pki.JoinRequest {
	host, _, _ := net.SplitHostPort(e.Addrs.Advertise)
	return pki.JoinRequest{
		Addr: e.Addrs.Advertise, GossipAddr: net.JoinHostPort(host, strconv.Itoa(e.GossipPort)), DataPathAddr: e.Addrs.DataPath.Addr,
		Hostname: hostname(), Availability: string(availability),
	}
}

// NewRecord returns the record of a node that knows no managers and no keys yet.
func (e Enrollment) NewRecord(identity pki.Identity) *statedir.Record {
	return &statedir.Record{
		Version: statedir.RecordVersion, NodeID: identity.NodeID, ClusterID: identity.ClusterID,
		Listen: e.Addrs.Listen, Advertise: e.Addrs.Advertise, Asked: &e.Addrs.Asked, DataPath: e.Addrs.DataPath, Machine: e.Machine,
		BehindNAT: e.Addrs.BehindNAT,
	}
}

// writeCredential writes an identity to disk, with a new data key that encrypts it.
func writeCredential(dir statedir.Dir, keyPEM, certPEM, rootPEM []byte) (_ pki.Identity, dataKey []byte, err error) {
	if err := os.MkdirAll(dir.CertDir(), 0o700); err != nil {
		return pki.Identity{}, nil, err
	}
	if dataKey, err = statedir.MakeDataKey(dir.DataKey()); err != nil {
		return pki.Identity{}, nil, err
	}
	credential, err := pki.NewCredential(dir.CertDir(), dataKey, keyPEM, certPEM, rootPEM)
	if err != nil {
		return pki.Identity{}, nil, err
	}
	return credential.Identity(), dataKey, nil
}

func hostname() string {
	name, err := os.Hostname()
	if err != nil {
		return "unknown"
	}
	return name
}
