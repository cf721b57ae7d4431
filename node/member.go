package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"shoal/core/assignment"
	"shoal/gossip"
	"shoal/internal/backoff"
	"shoal/internal/net/pki"
	"shoal/manager"
	"shoal/node/engineproxy"
	"shoal/node/listener"
	"shoal/node/statedir"
	"shoal/raftstore"
	"shoal/raftstore/state"
	"shoal/worker"
)

// member is this node's part in a cluster, from init or join until it leaves.
// It runs what every node runs, and a manager while the node's certificate
// says that it is one.
type member struct {
	node       *Node
	cfg        Config
	log        *slog.Logger
	credential atomic.Pointer[pki.Credential] // nil before the first run
	record     atomic.Pointer[statedir.Record]
	boot       atomic.Pointer[string] // of the current run
	founding   *manager.Founding      // of the cluster that this node starts; nil: it exists

	runningWorker atomic.Pointer[worker.Worker] // worker, for goroutines outside its run

	left  context.Context // ends when the node is to leave
	leave context.CancelFunc
	done  chan struct{} // closed when nothing of the member runs any more
	ready chan struct{} // closed when the node has first been let in
	// unlocked has something in it once a locked node has its key.
	unlocked chan struct{}
	newEra   chan struct{} // likewise once the cluster has been recovered

	addressing  sync.Mutex             // serializes a request for other addresses with the start of a run
	copyChecked atomic.Bool            // checkCopy has run
	listening   atomic.Pointer[string] // see usableListenAddr
	readdressed chan struct{}          // 1: a request has changed the addresses

	mu       sync.Mutex       // also of changes to record
	inCharge *manager.Manager // nil unless this node is a manager now
	session  bool             // a manager serves this node
	retired  bool             // no manager runs, and no log of one is left
	key      []byte           // seals what this node keeps on disk; nil: locked, or not read yet
	// unlockKey is what key is sealed with on disk; nil: it is not.
	unlockKey []byte
	// storedBackupKeys are the backup key and the unlock key that keepBackupKey has last written.
	storedBackupKeys []byte
	metrics          prometheus.Gatherers
	// attachments are of one run; networkReady makes the engine's half of a
	// cluster network and gatewayReady this node's own network, nil before the
	// worker is there.
	attachments  *engineproxy.Attachments
	networkReady func(ctx context.Context, networkID string) (engineNetworkID string, err error)
	gatewayReady func(ctx context.Context) (engineNetworkID string, err error)
	fabricConfig func(context.Context) assignment.FabricConfig
	// stoppedByLease is nil until the worker exists.
	stoppedByLease func() []assignment.Service

	// Of one run.
	raftName string // what its manager speaks with others: see raftProtocol
	doors    *listener.Doors
	gossip   *gossip.Gossip
	worker   *worker.Worker
	renewer  *pki.Renewer
}

func newMember(n *Node, r *statedir.Record, founding *manager.Founding) *member {
	m := &member{
		node: n, cfg: n.cfg, founding: founding, log: n.log,
		done: make(chan struct{}), ready: make(chan struct{}), unlocked: make(chan struct{}, 1), newEra: make(chan struct{}, 1),
		readdressed: make(chan struct{}, 1),
	}
	m.record.Store(r)
	m.left, m.leave = context.WithCancel(context.Background())
	return m
}

func (m *member) isReady() bool {
	select {
	case <-m.ready:
		return true
	default:
		return false
	}
}

// manager returns the manager of this node, nil while it is none.
func (m *member) manager() *manager.Manager {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.inCharge
}

// managers is the newest list of managers, this node included if it is one.
func (m *member) managers() []pki.Manager {
	return slices.Clone(m.record.Load().Managers)
}

// role is what the certificate of this node says it is.
func (m *member) role() pki.Role {
	if c := m.credential.Load(); c != nil {
		return c.Identity().Role
	}
	return ""
}

// run takes part in the cluster until ctx ends or something essential fails.
func (m *member) run(ctx context.Context) error {
	if err := m.load(); err != nil {
		return err
	}
	if err := m.checkPeers(ctx); err != nil {
		return err
	}
	if err := m.prepareAddresses(ctx); err != nil {
		return err
	}
	m.listening.Store(new(m.usableListenAddr()))
	l, err := m.cfg.listenTCP(*m.listening.Load())
	if err != nil {
		return fmt.Errorf("cluster listener: %w", err)
	}
	if err := m.build(l); err != nil {
		return errors.Join(err, l.Close())
	}
	g, ctx := errgroup.WithContext(pki.WithDialer(ctx, m))
	for _, run := range []func(context.Context) error{
		m.attachments.Run, m.attachments.Watch, m.doors.Run, m.worker.Run, m.renewer.Run, m.manage, m.serveRPC, m.serveSessions, m.serveJoin, m.serveTCP, m.watchAddress, m.watchEra,
		m.watchAddressRequests,
		func(ctx context.Context) error { return m.gossip.Run(ctx, m.gossipSeeds) },
	} {
		g.Go(func() error { return run(ctx) })
	}
	return g.Wait()
}

// load reads what is on disk: the data key and the certificate.
func (m *member) load() error {
	key, err := m.openDataKey()
	if err != nil {
		return err
	}
	credential, err := pki.LoadCredential(m.cfg.dir().CertDir(), key)
	if err != nil {
		return err
	}
	m.credential.Store(credential)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.session = false
	return m.ensureTunnelKeyLocked()
}

// ensureTunnelKeyLocked makes the tunnel key of a membership that began with a
// version of shoal which had none.
func (m *member) ensureTunnelKeyLocked() error {
	if len(m.record.Load().TunnelKey) > 0 {
		return nil
	}
	next := *m.record.Load()
	if err := next.MakeTunnelKey(m.key); err != nil {
		return err
	}
	m.record.Store(&next)
	return next.Save(m.cfg.dir().Record())
}

// manage runs the manager while this node is one.
func (m *member) manage(ctx context.Context) error {
	for {
		changed := m.credential.Load().Changed()
		m.setRetired(false) // before the look at the role: see retire
		if m.role() == pki.RoleManager && m.record.Load().GivenUp() {
			if err := m.awaitRole(ctx, changed); err != nil {
				return err
			}
			continue
		}
		if m.role() == pki.RoleManager {
			if err := m.handleManagerExit(ctx, m.runManager(ctx)); err != nil {
				return err
			}
			continue
		}
		m.keepKeys(ctx, nil)
		// A demotion that was cut short may have left it.
		if err := m.forgetLog(); err != nil {
			return err
		}
		m.setRetired(true)
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// managerRestartDelay is the pause before a failed manager is started again.
const managerRestartDelay = 2 * time.Second

// handleManagerExit returns nil when the manager may start again. Once the node is
// up, a failed manager restarts alone: the worker, gossip and listener keep running.
func (m *member) handleManagerExit(ctx context.Context, err error) error {
	if m.isReady() {
		m.founding = nil // the cluster exists and must not be bootstrapped again
	}
	switch {
	case errors.Is(err, state.ErrNewer):
		return m.awaitUpgrade(ctx, err)
	case err == nil || ctx.Err() != nil || !m.isReady():
		return err
	}
	if _, previous := m.node.current(); previous == nil || previous.Error() != err.Error() {
		m.log.Error("manager stopped; restarting it", "error", err)
	}
	m.node.setError(err)
	return backoff.Pause(ctx, managerRestartDelay)
}

// runManager returns nil when the node is no manager any more.
func (m *member) runManager(ctx context.Context) error {
	registry := prometheus.NewRegistry()
	mgr, err := m.newManager(ctx, registry)
	if logLost(err) {
		err = m.refill(ctx, err)
		if err == nil {
			return nil
		}
	}
	if errors.Is(err, errNoManager) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("manager: %w", err)
	}
	m.setManager(mgr, registry)
	defer m.setManager(nil, nil)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return mgr.Run(gctx) })
	g.Go(func() error { return m.watchManager(gctx, mgr) })
	g.Go(func() error {
		if err := m.demoted(gctx); err != nil {
			return err
		}
		cancel()
		return nil
	})
	err = g.Wait()
	if m.role() != pki.RoleManager && errors.Is(err, context.Canceled) {
		return m.forgetLog()
	}
	return err
}

// newManager opens the manager's store, which fails with errdefs.ErrDataLoss if
// that is damaged.
func (m *member) newManager(ctx context.Context, registry *prometheus.Registry) (*manager.Manager, error) {
	if err := m.record.Load().CheckLevel(m.cfg.Level); err != nil {
		return nil, err
	}
	if err := m.checkLog(); err != nil {
		return nil, err
	}
	return manager.New(manager.Config{
		Dir: m.cfg.dir().RaftDir(), BackupDir: m.cfg.dir().BackupDir(), Addr: m.record.Load().Advertise, Key: m.key, Credential: m.credential.Load(),
		Raft: m.doors.Share(listener.ProtocolRaft), Dial: m.dial, DialNode: m.dialNode, DialPeer: m.dialNodeID,
		Dead:          func(id string) bool { return m.gossip.Presence(id).Presence == gossip.Dead },
		Distribution:  m.node.engine.ResolveImage,
		ResolveTag:    m.node.resolver.Resolve,
		RegistryLogin: m.node.engine.RegistryLogin,
		Version:       m.cfg.Version, Level: m.cfg.Level, Tune: m.cfg.TuneStore,
		Admission: func() (raftstore.Admission, error) {
			return m.admission(ctx, func(err error) { m.log.Info("waiting for the leader to admit this manager", "error", err) })
		},
		Founding: m.founding, Log: m.log, Registerer: registry, Refusals: m.node.refusals,
		HasLostAddress: m.hasLostAddress,
	})
}

// demoted returns nil once the certificate says that this is no manager.
func (m *member) demoted(ctx context.Context) error {
	for {
		changed := m.credential.Load().Changed()
		if m.role() != pki.RoleManager {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// watchManager notices when the manager can first answer.
func (m *member) watchManager(ctx context.Context, mgr *manager.Manager) error {
	for {
		changed, leader := mgr.Changed(), mgr.LeaderChanged()
		m.checkReady()
		m.keepKeys(ctx, mgr)
		if mgr.Ready() == nil {
			m.noteLevel(mgr.View())
			m.noteLog(mgr.View().Cluster().Era)
		}
		select {
		case <-changed:
		case <-leader:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (m *member) setManager(mgr *manager.Manager, metrics *prometheus.Registry) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inCharge = mgr
	m.metrics = m.metrics[:1]
	if metrics != nil {
		m.metrics = append(m.metrics, metrics)
	}
}

func (m *member) onSession(open bool) {
	m.mu.Lock()
	m.session = open
	m.mu.Unlock()
	m.checkReady()
}

// checkReady says that the node is in the cluster once a manager serves it
// and, on a manager, its own part can answer.
func (m *member) checkReady() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.session || m.role() == pki.RoleManager && (m.inCharge == nil || m.inCharge.Ready() != nil) {
		return
	}
	if !m.isReady() {
		close(m.ready)
	}
	m.node.setError(nil) // what was wrong before is not any more
}
