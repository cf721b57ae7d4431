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
	"sync/atomic"
	"time"

	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"shoal/api/stackspec"
	"shoal/internal/limit"
	"shoal/internal/pki"
	"shoal/internal/wire"
	"shoal/manager/allocator"
	"shoal/manager/api"
	"shoal/manager/autoscaler"
	"shoal/manager/ca"
	"shoal/manager/controller"
	"shoal/manager/cron"
	"shoal/manager/dispatcher"
	"shoal/manager/orchestrator"
	"shoal/manager/reaper"
	"shoal/manager/relay"
	"shoal/manager/release"
	"shoal/manager/scheduler"
	"shoal/manager/stack"
	"shoal/manager/volume"
	"shoal/manager/volume/operation"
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
	// Dead reports whether gossip calls a node dead; nil: it never does.
	Dead func(nodeID string) bool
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
	cfg        Config
	log        *slog.Logger
	nodeID     string
	store      *raftstore.Store
	ca         *ca.CA
	api        *api.API
	dispatcher *dispatcher.Dispatcher
	client     *http.Client
	transport  *wire.Transport
	nodes      *wire.Transport // reaches every node; nil: see Config.DialNode
	agents     *wire.Transport // reaches the volume agents of nodes
	relay      *relay.Caller
	handler    http.Handler // the API, wherever the leader is
	rpc, join  http.Handler
	comparison *comparison
	backedUp   atomic.Int64                      // Unix seconds: when the newest backup was last known to have everything; 0: there are none
	waits      atomic.Pointer[map[string]string] // see waitsFor
	emptied    chan struct{}                     // the consensus has changed in a way that no state tells: see refill

	// The loops of a term.
	controllers  *controller.Runner
	orchestrator *orchestrator.Orchestrator
	allocator    *allocator.Allocator
	scheduler    *scheduler.Scheduler
	reaper       *reaper.Reaper
	cron         *cron.Controller
	stacks       *stack.Follower
	apps         *release.Controller
	volumes      *volume.Controller
	autoscaler   *autoscaler.Controller
	operations   *operation.Controller
}

// New opens the manager's store and composes what runs on it. The manager
// answers once Run is called, and Run must be called to close the store.
func New(c Config) (*Manager, error) {
	if c.Log == nil {
		c.Log = slog.Default()
	}
	c.Level = cmp.Or(c.Level, state.Level)
	m := &Manager{cfg: c, log: c.Log, nodeID: c.Credential.Identity().NodeID, emptied: make(chan struct{}, 1)}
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

func (m *Manager) compose() (err error) {
	m.transport = newForwardingTransport(m.cfg.Dial)
	m.client = &http.Client{Transport: m.transport}
	if m.cfg.DialNode != nil {
		m.nodes = newForwardingTransport(m.cfg.DialNode)
	}
	m.relay = relay.New(relay.Config{Dial: m.dialNodeID, Log: m.log})
	if m.ca, err = ca.New(ca.Config{Store: apiStore{m.store, m.log}, Linearizable: m.store.Linearizable, Record: m.record, Leader: m.leaderAddr, Credential: m.cfg.Credential, Log: m.log, Registerer: m.cfg.Registerer, Refusals: m.cfg.Refusals}); err != nil {
		return err
	}
	m.dispatcher, err = dispatcher.New(dispatcher.Config{
		NodeID: m.nodeID, Store: m.store, Identity: identity, Forward: m.forwardBatch,
		Presence: m.cfg.Dead, Log: m.log, Registerer: m.cfg.Registerer,
	})
	if err != nil {
		return err
	}
	m.agents = m.newAgentTransport()
	if m.volumes, err = volume.New(volume.Config{Store: m.store, Agent: m.volumeAgent, Log: m.log, Registerer: m.cfg.Registerer}); err != nil {
		return err
	}
	m.operations, err = operation.New(operation.Config{Store: m.store, Agent: m.volumeAgent, Used: m.volumes.Used, Log: m.log, Registerer: m.cfg.Registerer})
	if err != nil {
		return err
	}
	m.autoscaler, err = autoscaler.New(autoscaler.Config{Store: m.store, Usage: m.nodeUsage, Log: m.log, Registerer: m.cfg.Registerer})
	if err != nil {
		return err
	}
	m.api, err = api.New(api.Config{
		VolumeUsage: m.volumes.Used, RefreshVolumes: m.volumes.Refresh, VolumeOperations: m.operations, Autoscaling: m.autoscaler.Observed,
		Store: apiStore{m.store, m.log}, Linearizable: apiStore{m.store, m.log}.Linearizable, Peers: m.peers, RoleWaits: m.waitsFor, CheckLevel: m.checkLevel, Tokens: m.tokens, RotateTokens: rotateTokens, Reconfigure: m.ca.Reconfigure, LateToken: lateToken,
		NewUnlockKey: ca.NewUnlockKey, UnlockKeyText: pki.UnlockKeyText, NodeRemoved: ca.NodeRemoved,
		FailureLogs:  func(s *stackspec.Stack) *stackspec.TaskLogs { return m.stacks.FailureLogs(s) },
		Distribution: m.cfg.Distribution, Witness: m.witness, Failures: m.controllerFailures, HostNetworks: m.hostNetworks, Record: m.record, SignUser: m.ca.SignUser,
		Log: m.log, Registerer: m.cfg.Registerer,
	})
	if err != nil {
		return err
	}
	if m.comparison, err = newComparison(m.cfg.Registerer); err != nil {
		return err
	}
	if m.cfg.Registerer != nil {
		if err := m.cfg.Registerer.Register(newCensus(m)); err != nil {
			return err
		}
	}
	m.bindRoutes()
	return m.newLoops()
}

// leaderAddr is where the leader is, empty if it is not known or is here.
func (m *Manager) leaderAddr() string {
	leader, addr, _ := m.store.Leader()
	if leader == m.nodeID {
		return ""
	}
	return addr
}

func (m *Manager) tokens(v *state.View) (worker, manager string) {
	tokens, err := ca.Tokens(v)
	if err != nil {
		m.log.Error("failed to derive join tokens", "error", err)
	}
	return tokens.Worker, tokens.Manager
}

func rotateTokens(c *state.Cluster, roles ...swarm.NodeRole) (*state.Cluster, error) {
	named := make([]pki.Role, len(roles))
	for i, role := range roles {
		named[i] = pki.Role(role)
	}
	return ca.RotateTokens(c, named...)
}

func lateToken(c *state.Cluster, role string, life time.Duration) (string, error) {
	token, err := ca.LateToken(c, pki.Role(role), life, time.Now())
	return token.Text(), err
}

// Run takes part in the cluster until ctx ends or the store fails.
func (m *Manager) Run(ctx context.Context) error {
	defer m.transport.CloseIdleConnections()
	defer m.agents.CloseIdleConnections()
	defer m.relay.Close()
	if m.nodes != nil {
		defer m.nodes.CloseIdleConnections()
	}
	if m.cfg.Founding != nil {
		if err := m.store.Bootstrap(ctx); err != nil {
			return errors.Join(err, m.store.Close())
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return m.store.Run(ctx) })
	g.Go(func() error { return m.dispatcher.Serve(ctx) })
	g.Go(func() error { return m.api.Run(ctx) })
	g.Go(func() error { return m.backups(ctx) })
	g.Go(func() error { return m.store.Lead(ctx, m.lead) })
	return g.Wait()
}

// View is the state as this manager has it.
func (m *Manager) View() *state.View { return m.store.View() }

// Rekey has all that the manager keeps on disk sealed with the first of the keys,
// behind which those before it follow.
func (m *Manager) Rekey(ctx context.Context, keys []byte) error { return m.store.Rekey(ctx, keys) }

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
func (m *Manager) API() http.Handler { return m.handler }

// Changed is closed when the manager's view has changed.
func (m *Manager) Changed() <-chan struct{} { return m.store.Changed() }

// members are the managers of the consensus and which of them answer.
func (m *Manager) members() []raftstore.Peer {
	leader, _, _ := m.store.Leader()
	return reachability(m.store.Peers(), m.nodeID, leader, m.cfg.Dead)
}

// reachability says which managers answer, as self can tell: only a leader hears
// from all of them through Raft, the others go by gossip.
func reachability(peers []raftstore.Peer, self, leader string, dead func(nodeID string) bool) []raftstore.Peer {
	if leader == self {
		return peers
	}
	for i := range peers {
		p := &peers[i]
		p.Reachable = p.ID == self || dead == nil || !dead(p.ID)
	}
	return peers
}

func (m *Manager) peers() []api.Peer {
	leader, _, _ := m.store.Leader()
	var peers []api.Peer
	for _, p := range m.members() {
		peers = append(peers, api.Peer{NodeID: p.ID, Addr: p.Addr, Leader: p.ID == leader, Reachable: p.Reachable, Standby: !p.Voter})
	}
	return peers
}

// Describe fills in what `docker info` says of a manager.
func (m *Manager) Describe(info *swarm.Info) {
	view := m.store.View()
	cluster := view.Cluster()
	if cluster == nil {
		return
	}
	public := api.PresentCluster(cluster)
	info.Cluster = &public
	reachable := 0
	for _, p := range m.peers() {
		info.Managers++
		if p.Reachable {
			reachable++
		}
	}
	for range view.Nodes() {
		info.Nodes++
	}
	switch {
	case info.Managers == 2:
		info.Warnings = append(info.Warnings, "WARNING: Running Swarm in a two-manager configuration. This configuration provides\n         no fault tolerance, and poses a high risk to lose control over the cluster.\n         Refer to https://docs.docker.com/engine/swarm/admin_guide/ to configure the\n         Swarm for fault-tolerance.")
	case info.Managers > 2 && reachable == 1:
		info.Warnings = append(info.Warnings, fmt.Sprintf("WARNING: Only one of %d managers is reachable: the cluster cannot be changed until quorum is restored.", info.Managers))
	}
}

// Count returns how many managers have a vote and how many of them answer, as
// far as this manager knows.
func (m *Manager) Count() (voters, reachable int) {
	for _, p := range m.members() {
		if p.Voter {
			voters++
			if p.Reachable {
				reachable++
			}
		}
	}
	return voters, reachable
}

// LeaderChanged is closed when there is another leader, or none any more.
func (m *Manager) LeaderChanged() <-chan struct{} {
	_, _, changed := m.store.Leader()
	return changed
}
