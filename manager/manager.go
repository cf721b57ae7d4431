// Package manager is the role of a node that decides: it holds a replica of
// the cluster's state, serves the API and the workers' sessions, and, while it
// leads, runs the loops of a term. It composes the packages below it.
package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"shoal/internal/limit"
	"shoal/internal/net/pki"
	"shoal/manager/controller/ca"
	"shoal/manager/controller/imageupdate"
	"shoal/manager/controller/problem"
	"shoal/manager/leader"
	"shoal/manager/plan/query"
	"shoal/manager/remote/image"
	"shoal/manager/remote/quorum"
	"shoal/manager/replication"
	"shoal/manager/task/dispatcher"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// Config is what a Manager needs. Zero values take the default named.
type Config struct {
	Dir        string          // required: of the replicated log
	BackupDir  string          // of the backups that are made every hour; none: there are none
	Addr       string          // required: host:port of the node's cluster listener
	Key        []byte          // required: 32 bytes, seals what is written to Dir
	Credential *pki.Credential // required
	Raft       net.Listener    // required: connections of other managers, handshake done
	// Dial connects to another node's cluster listener, which must be a
	// manager's, for one of its protocols. Required.
	Dial func(ctx context.Context, addr, protocol string) (net.Conn, error)
	// DialNode connects to any node's cluster listener; nil: nodes cannot be asked
	// how they are.
	DialNode func(ctx context.Context, addr, protocol string) (net.Conn, error)
	// DialPeer connects to a node's cluster listener for RPCs, and makes sure
	// that it is that node; nil: engines of nodes cannot be reached.
	DialPeer func(ctx context.Context, nodeID, addr string) (net.Conn, error)
	// Distribution asks the registry of an image what it has, for clients that
	// leave that to the managers; nil: none is asked.
	Distribution func(ctx context.Context, image, auth string) (registry.DistributionInspect, error)
	// ResolveTag looks up the tags that services follow; nil: none is followed.
	ResolveTag imageupdate.ResolveFunc
	// RegistryLogin returns errdefs.ErrUnauthenticated if a registry rejects credentials; nil: the cluster stores no logins.
	RegistryLogin func(ctx context.Context, credentials registry.AuthConfig) error
	// Dead reports whether gossip calls a node dead; nil: it never does.
	Dead func(nodeID string) bool
	// HasLostAddress reports whether the host no longer has Addr. Optional.
	HasLostAddress func() bool
	// Version is that of this build of shoal, and Level the highest feature level
	// that it understands; state.Level.
	Version string
	Level   int
	// Founding are the first objects of a new cluster; nil: the cluster exists.
	Founding *Founding
	// Admission asks the leader to take this manager in, and waits for that: see
	// PathRefill. New calls it if the log is empty and Founding nil.
	Admission  func() (raftstore.Admission, error)
	Log        *slog.Logger          // slog.Default()
	Registerer prometheus.Registerer // none
	Refusals   *limit.Refusals       // counts what limits refuse; nil: nobody does
	// Tune changes how the replicated log is kept, for simulators; nil: nobody does.
	Tune func(*raftstore.Config)
}

// RaftProtocol and RPCProtocol are the ALPN names that a manager dials.
const (
	RaftProtocol = "shoal-raft/1"
	RPCProtocol  = "h2"
)

// Manager is one manager of the cluster. Run it once.
type Manager struct {
	*local
	quorum     *quorum.Quorum
	nodes      *nodeClient
	toLeader   *leaderClient
	accesses   *accessLog
	levels     *levels
	loaded     *image.Loaded
	membership *replication.Membership
	comparison *replication.Comparison
	backups    *replication.Backups
	ca         *ca.CA
	dispatcher *dispatcher.Dispatcher
	leader     *leader.Leader
	rpc, join  http.Handler
}

// local is what all components of a manager share.
type local struct {
	cfg    Config
	log    *slog.Logger
	nodeID string
	store  *raftstore.Store
}

func (s *local) nodeName(nodeID string) string { return query.NodeName(s.store.View(), nodeID) }

// New opens the manager's store and composes what runs on it. The manager
// answers once Run is called, and Run must be called to close the store.
func New(c Config) (*Manager, error) {
	if c.Log == nil {
		c.Log = slog.Default()
	}
	c.Level = cmp.Or(c.Level, state.Level)
	m := &Manager{local: &local{cfg: c, log: c.Log, nodeID: c.Credential.Identity().NodeID}}
	var err error
	store := raftstore.Config{
		Dir: c.Dir, NodeID: m.nodeID, Addr: c.Addr, Key: c.Key, Level: c.Level, Log: c.Log, Registerer: c.Registerer,
		Stream: raftstore.NewStream(c.Raft, func(addr string, timeout time.Duration) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			return c.Dial(ctx, addr, RaftProtocol)
		}),
	}
	if c.Founding == nil {
		store.Admission = c.Admission
	}
	if c.Tune != nil {
		c.Tune(&store)
	}
	if m.store, err = raftstore.Open(store); err != nil {
		return nil, err
	}
	if err := m.compose(); err != nil {
		return nil, errors.Join(err, m.store.Close())
	}
	return m, nil
}

// Run takes part in the cluster until ctx ends or the store fails.
func (m *Manager) Run(ctx context.Context) error {
	defer m.toLeader.client.CloseIdleConnections()
	defer m.nodes.close()
	if m.cfg.Founding != nil {
		if err := m.store.Bootstrap(ctx); err != nil {
			return errors.Join(err, m.store.Close())
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return m.store.Run(ctx) })
	g.Go(func() error { return m.dispatcher.Serve(ctx) })
	g.Go(func() error { return m.leader.API.Run(ctx) })
	g.Go(func() error { return m.backups.Run(ctx) })
	g.Go(func() error { return m.accesses.run(ctx) })
	g.Go(func() error { return m.leader.Notifier.WatchQuorum(ctx) })
	g.Go(func() error {
		return m.leader.Problems.WatchQuorum(ctx, problem.Quorum{
			NodeID: m.nodeID, HasLeader: m.quorum.HasLeader, Voters: m.quorum.ProbeVoters, Term: func() uint64 { return m.store.Stats().Term },
		})
	})
	if m.cfg.HasLostAddress != nil {
		g.Go(func() error { return m.yieldWithoutAddress(ctx) })
	}
	g.Go(func() error { return m.store.Lead(ctx, m.lead) })
	return g.Wait()
}

// View is the state as this manager has it.
func (m *Manager) View() *state.View { return m.store.View() }

// Rekey has all that the manager keeps on disk sealed with the first of the keys,
// behind which those before it follow.
func (m *Manager) Rekey(ctx context.Context, keys []byte) error { return m.store.Rekey(ctx, keys) }

// Backup returns the state as this manager has it, sealed, after having read it
// back. It needs no leader, and no write waits for it.
func (m *Manager) Backup() ([]byte, raftstore.Backup, error) {
	return replication.SealBackup(m.store.View())
}

// SaveBackup writes an automatic backup now.
func (m *Manager) SaveBackup() error { return m.backups.Save() }

// BackupKey is what opens the backups, as users keep it.
func (m *Manager) BackupKey() (string, error) { return replication.BackupKeyText(m.store.View()) }

// Ready reports whether the manager can answer: it knows the cluster and a
// leader.
func (m *Manager) Ready() error {
	if m.store.View().Cluster() == nil {
		return errors.New("the cluster state has not been replicated yet")
	}
	if leader, _, _ := m.store.Leader(); leader == "" {
		return errNoLeader
	}
	if m.store.DiskFull() {
		return errors.New("the disk of the Raft log is full")
	}
	return m.store.Err()
}

// API answers the calls of the Docker API that are about the cluster, by
// having the leader answer them.
// The leader denies a request whose context has no authz.Caller.
func (m *Manager) API() http.Handler { return m.toLeader.handler }

// Changed is closed when the manager's view has changed.
func (m *Manager) Changed() <-chan struct{} { return m.store.Changed() }

// Describe fills in what `docker info` says of a manager.
func (m *Manager) Describe(info *swarm.Info) {
	view := m.store.View()
	cluster := view.Cluster()
	if cluster == nil {
		return
	}
	public := query.PresentCluster(cluster)
	info.Cluster = &public
	reachable := 0
	for _, p := range m.quorum.Peers() {
		info.Managers++
		if p.Reachable {
			reachable++
		}
	}
	info.Nodes += view.NodeCount()
	switch {
	case info.Managers == 2:
		info.Warnings = append(info.Warnings, "WARNING: Running Swarm in a two-manager configuration. This configuration provides\n         no fault tolerance, and poses a high risk to lose control over the cluster.\n         Refer to https://docs.docker.com/engine/swarm/admin_guide/ to configure the\n         Swarm for fault-tolerance.")
	case info.Managers > 2 && reachable == 1:
		info.Warnings = append(info.Warnings, fmt.Sprintf("WARNING: Only one of %d managers is reachable: the cluster cannot be changed until quorum is restored.", info.Managers))
	}
}

// Count returns how many managers have a vote and how many of them answer, as
// far as this manager knows.
func (m *Manager) Count() (voters, reachable int) { return m.quorum.Count() }

// LeaderChanged is closed when there is another leader, or none any more.
func (m *Manager) LeaderChanged() <-chan struct{} {
	_, _, changed := m.store.Leader()
	return changed
}
