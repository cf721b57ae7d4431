// Package ca lets nodes in and keeps their certificates fresh: the manager's
// end of what internal/net/pki does on a node.
//
// It owns the cluster's root and its replacement, its join tokens, the keys of tunnels and the
// certificates of nodes, and it is the only package that creates a node. State keeps no token, only
// its hash: each manager derives the token from the root key.
package ca

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/limit"
	"shoal/internal/metric"
	"shoal/internal/net/pki"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// Store is the cluster's state.
type Store = controller.Store

// Config is what a CA needs. Zero values take the default named.
type Config struct {
	Store Store // required
	// Linearizable returns a view that holds every write acknowledged before, on
	// the leader; nil: View of the store.
	Linearizable func(context.Context) (*state.View, error)
	// Leader is the cluster address of the leader; empty: unknown, or this
	// manager. Whoever asks a follower to let it in is sent there.
	Leader func() string // nil: never known
	// Credential is what this manager shows to a CA outside; nil: nothing.
	Credential *pki.Credential
	Log        *slog.Logger          // slog.Default()
	Registerer prometheus.Registerer // nil: no metrics
	Refusals   *limit.Refusals       // counts what limits refuse; nil: nobody does
}

// CA issues certificates on one manager.
type CA struct {
	store   Store
	leader  func() string
	show    showCert
	log     *slog.Logger
	guesses *limit.Failures
	issued  *prometheus.CounterVec
	refused prometheus.Counter

	refusals     *limit.Refusals
	linearizable func(context.Context) (*state.View, error)
}

// New makes a CA.
func New(config Config) (*CA, error) {
	if config.Store == nil {
		return nil, fmt.Errorf("ca without a store: %w", errdefs.ErrInvalidArgument)
	}
	c := &CA{store: config.Store, leader: config.Leader, log: config.Log, guesses: limit.NewFailures(limit.GuessesPerAddress, limit.Guesses), refusals: config.Refusals}
	if config.Credential != nil {
		c.show = config.Credential.GetClientCertificate
	}
	if c.leader == nil {
		c.leader = func() string { return "" }
	}
	if c.linearizable = config.Linearizable; c.linearizable == nil {
		c.linearizable = func(context.Context) (*state.View, error) { return c.store.View(), nil }
	}
	if c.log == nil {
		c.log = slog.Default()
	}
	var set metric.Set
	c.issued = set.CounterVec("shoal_ca_certificates_issued_total", "Node certificates issued, by reason.", "reason")
	c.refused = set.Counter("shoal_ca_tokens_refused_total", "Joins rejected for an invalid token or by rate limiting.")
	return c, metric.Register(config.Registerer, set...)
}

// Renew issues a certificate with the role that the node has in the cluster's
// state now; if that is another one, only the leader does. A node that is not in
// it gets nothing: removal cuts it off. Extra names are granted to managers only.
func (c *CA) Renew(ctx context.Context, peer pki.Identity, csrPEM []byte, names ...string) (*pki.RenewResponse, error) {
	view, err := c.viewFor(ctx, peer)
	if err != nil {
		return nil, err
	}
	cluster, node := view.Cluster(), view.Node(peer.NodeID)
	if cluster == nil {
		return nil, fmt.Errorf("no cluster: %w", errdefs.ErrUnavailable)
	}
	if peer.Role.IsClient() || peer.ClusterID != cluster.ID {
		return nil, fmt.Errorf("%s of cluster %s is not a member of this cluster: %w", peer, peer.ClusterID, errdefs.ErrPermissionDenied)
	}
	if node == nil {
		return nil, fmt.Errorf("node %s has been removed from the cluster: %w", peer.NodeID, errdefs.ErrPermissionDenied)
	}
	if names, err = grantNames(view, node, names); err != nil {
		return nil, err
	}
	certPEM, err := c.show.sign(ctx, cluster, node, csrPEM, time.Now(), names...)
	if err != nil {
		return nil, err
	}
	c.issued.WithLabelValues("renew").Inc()
	return &pki.RenewResponse{Role: pki.Role(node.CurrentRole()), Certificate: certPEM}, nil
}

// grantNames selects the extra names for a node's certificate. Nodes identify each other by
// subject, but API clients trust these names, so a worker gets none and nobody gets a node's ID.
func grantNames(v *state.View, node *state.Node, names []string) ([]string, error) {
	if node.CurrentRole() != swarm.NodeRoleManager {
		return nil, nil
	}
	if len(names) > pki.MaxNames {
		return nil, fmt.Errorf("names: at most %d are allowed: %w", pki.MaxNames, errdefs.ErrInvalidArgument)
	}
	for _, name := range names {
		if err := pki.CheckName(name); err != nil {
			return nil, fmt.Errorf("names: %q %w: %w", name, err, errdefs.ErrInvalidArgument)
		}
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return v.Node(strings.ToLower(name)) != nil }), nil
}

// viewFor is the state to renew a certificate by. A manager that becomes a worker
// forgets its log: on the word of a manager that lags behind it could do so when
// it has a vote again.
func (c *CA) viewFor(ctx context.Context, peer pki.Identity) (*state.View, error) {
	view := c.store.View()
	node := view.Node(peer.NodeID)
	if node == nil || peer.Role.IsClient() || pki.Role(node.CurrentRole()) == peer.Role {
		return view, nil
	}
	view, err := c.linearizable(ctx)
	if err != nil {
		return nil, fmt.Errorf("node %s is changing role: %w", peer.NodeID, err)
	}
	return view, nil
}

// sign issues a certificate that says what state says of the node.
func (show showCert) sign(ctx context.Context, cluster *state.Cluster, node *state.Node, csrPEM []byte, now time.Time, names ...string) ([]byte, error) {
	identity := pki.Identity{NodeID: node.ID, Role: pki.Role(node.CurrentRole()), ClusterID: cluster.ID}
	host, _, _ := net.SplitHostPort(node.Addr)
	return show.issue(ctx, cluster, identity, csrPEM, now, append([]string{host, node.Description.Hostname}, names...)...)
}
