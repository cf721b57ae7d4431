package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/core/assignment"
	"shoal/gossip"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/internal/limit"
	"shoal/internal/net/pki"
	"shoal/manager/authz"
	"shoal/node/engineproxy"
	"shoal/node/listener"
	"shoal/node/statedir"
	"shoal/worker"
	"shoal/worker/session"
)

// build makes the parts of one run. Those that need closing take nothing
// before they run, but for gossip, which comes last.
func (m *member) build(l net.Listener) error {
	registry := prometheus.NewRegistry()
	m.mu.Lock()
	m.metrics = prometheus.Gatherers{registry}
	m.attachments = engineproxy.NewAttachments(m.rpc, m.node.engine, m.log)
	m.mu.Unlock()
	m.raftName = m.raftProtocol()
	m.doors = listener.NewDoors(l, pki.ServerTLS(pki.Server{
		Credential: m.credential.Load(),
		Protocols:  []string{m.raftName, listener.ProtocolSession, listener.ProtocolRPC, listener.ProtocolJoin, listener.ProtocolHTTP},
		Anonymous:  []string{listener.ProtocolJoin},
		Optional:   []string{listener.ProtocolHTTP, ""}, // for clients with a token
		Late:       []string{m.raftName},
		Allow:      m.allow,
	}), limit.NewConnections(m.node.refusals), m.log)
	var err error
	m.renewer, err = pki.NewRenewer(pki.RenewerConfig{Credential: m.credential.Load(), Managers: m.managerAddrs, Names: m.certificateNames(), Log: m.log, Registerer: registry})
	if err != nil {
		return err
	}
	if m.worker, err = m.newWorker(registry); err != nil {
		return fmt.Errorf("worker: %w", err)
	}
	m.runningWorker.Store(m.worker)
	keys, err := m.record.Load().OpenGossipKeys(m.key)
	if err != nil {
		return err
	}
	listen, _, _ := net.SplitHostPort(*m.listening.Load())
	advertise, _, _ := net.SplitHostPort(m.record.Load().Advertise)
	g, err := m.cfg.newGossip(gossip.Config{
		NodeID: m.record.Load().NodeID, Label: m.record.Load().ClusterID, Keys: keys,
		BindAddr: listen, BindPort: m.cfg.GossipPort, AdvertiseAddr: advertise, AdvertisePort: m.cfg.GossipPort,
		Meta: []byte("1 " + m.cfg.Version), Route: m.tunnelRoute, Log: m.log, Registerer: registry,
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	m.attachments.SetSync(m.worker.SyncContainers)
	m.fabricConfig = m.worker.FabricConfig
	m.stoppedByLease = m.worker.StoppedByLease
	m.gossip, m.networkReady, m.gatewayReady = g, m.worker.NetworkReady, m.worker.GatewayReady
	return err
}

func (m *member) newWorker(registry prometheus.Registerer) (*worker.Worker, error) {
	tunnelKey, err := m.record.Load().OpenTunnelKey(m.key)
	if err != nil {
		return nil, err
	}
	m.boot.Store(new(id.New()))
	listen, _ := netip.ParseAddrPort(m.record.Load().Listen) // checked when it was chosen
	return worker.New(worker.Config{
		ClusterPort: listen.Port(), GossipPort: uint16(m.cfg.GossipPort), //nolint:gosec // a port
		Dir: m.cfg.dir().WorkerDir(), Key: m.key, TunnelKey: tunnelKey, NodeID: m.record.Load().NodeID, ClusterID: m.record.Load().ClusterID,
		FileDir:     m.cfg.fileDir(m.record.Load().NodeID),
		Helpers:     m.cfg.Helpers,
		Wake:        m.wakeService,
		PeerAlive:   func(id string) bool { return m.gossip.Presence(id).Presence == gossip.Alive },
		RenewLeases: m.leaseRenewer(), LeaseDir: m.cfg.Socket + ".leases",
		Sockets: m.node.sockets, RequestAddresses: m.requestAddresses,

		ReservedMemory: m.cfg.ReservedMemory, ImageGCFree: m.cfg.ImageGCFree, UnusedImages: m.unusedImages,
		ImageExpiry: m.cfg.ImageExpiry, FetchLayers: m.fetchLayers, FindLoaded: m.findLoaded, LogRetention: m.cfg.LogRetention, LogMaxBytes: m.cfg.LogMaxBytes,
		IngressDir: m.cfg.Socket + ".ingress", DashboardHosts: m.cfg.Dashboard.Hosts,
		EngineHost: m.cfg.Engine, Engine: m.cfg.WorkerEngine, FetchImage: m.fetchImage, DialNode: m.dialNodeID, Log: m.log, Registerer: registry,
		Session: session.Config{
			Boot: *m.boot.Load(), Addr: m.record.Load().Advertise, DataPathAddr: m.record.Load().DataPath.Addr, Era: m.era, OnEra: m.enter,
			RestartsOnEra: true,
			Capabilities:  m.capabilities(),
			LocalAddrs:    m.localAddrs,
			Dial:          func(ctx context.Context, addr string) (net.Conn, error) { return m.DialContext(ctx, "tcp", addr) },
			Managers:      func() []assignment.Manager { return toAssignment(m.managerAddrs()) },
			TLS: func() (*tls.Config, error) {
				return pki.ClientTLS(pki.Client{Credential: m.credential.Load(), Protocols: []string{listener.ProtocolSession}, Roles: []pki.Role{pki.RoleManager}}), nil
			},
			Trust:        m.trust,
			OnTrust:      m.onTrust,
			OnManagers:   m.onManagers,
			OnGossipKeys: m.onGossipKeys,
			OnRole:       func(r swarm.NodeRole) { m.renewer.SetRole(pki.Role(r)) },
			OnSession:    m.onSession,
			OnRefused:    m.onRefused,
		},
	})
}

// allow decides which peers with a good certificate may use which protocol.
func (m *member) allow(peer pki.Identity, protocol string) error {
	deny := func(why string) error { return apierr.Denied("%s: %s", peer, why) }
	switch protocol = listener.DoorOf(protocol); {
	case protocol == listener.ProtocolRaft && peer.Role != pki.RoleManager:
		return deny("Raft connections require a manager certificate")
	case (protocol == listener.ProtocolRPC || protocol == listener.ProtocolSession) && peer.Role.IsClient():
		return deny("clients must use HTTP/1.1")
	case protocol == listener.ProtocolHTTP && peer.Role == pki.RoleWorker:
		return deny("the TCP API requires a client or manager certificate")
	}
	mgr := m.manager()
	if mgr == nil || peer.Role.IsClient() {
		return nil
	}
	// A manager that was away does not know who has joined since, and one of those
	// may lead now: who is of the cluster it learns from its leader.
	if protocol == listener.ProtocolRaft && mgr.Ready() != nil {
		return nil
	}
	// RPCs look themselves, so that a node which was removed is told: it cannot
	// read that from a handshake that fails.
	if protocol != listener.ProtocolRPC && protocol != listener.ProtocolSession {
		return mgr.Member(peer.NodeID)
	}
	return nil
}

// dial connects to a manager's cluster listener.
func (m *member) dial(ctx context.Context, addr, protocol string) (net.Conn, error) {
	late := protocol == listener.ProtocolRaft
	if late {
		protocol = m.raftName
	}
	dialer := tlsDialer(pki.Client{Credential: m.credential.Load(), Protocols: []string{protocol}, Roles: []pki.Role{pki.RoleManager}, Late: late})
	return m.dialTLS(ctx, dialer, addr)
}

// dialNode connects to any node's cluster listener.
func (m *member) dialNode(ctx context.Context, addr, protocol string) (net.Conn, error) {
	dialer := tlsDialer(pki.Client{Credential: m.credential.Load(), Protocols: []string{protocol}, Roles: []pki.Role{pki.RoleManager, pki.RoleWorker}})
	return m.dialTLS(ctx, dialer, addr)
}

func tlsDialer(c pki.Client) *tls.Dialer { return &tls.Dialer{Config: pki.ClientTLS(c)} }

// serveJoin answers nodes that have no certificate yet.
func (m *member) serveJoin(ctx context.Context) error {
	h := m.managerOnly(func(w http.ResponseWriter, r *http.Request, mgr handlers) { mgr.Join().ServeHTTP(w, r) })
	return listener.Serve(ctx, listener.Plain{Listener: m.doors.Door(listener.ProtocolJoin)}, h, func(s *http.Server) {
		s.ReadTimeout, s.WriteTimeout = 10*time.Second, 30*time.Second
	})
}

// serveTCP answers the Docker API to clients with a certificate or a token.
func (m *member) serveTCP(ctx context.Context) error {
	return listener.Serve(ctx, m.doors.Door(listener.ProtocolHTTP), listener.RequireIdentity(authz.Authenticate(authz.ByCertificate, m.node.api)), listener.TrackConnections)
}

// gossipSeeds are the managers' gossip listeners, on the port that all use. Lost peers are added,
// because workers would not find each other again while the managers are away.
func (m *member) gossipSeeds() (seeds []string) {
	for _, peer := range m.managers() {
		host, _, err := net.SplitHostPort(peer.Addr)
		if err == nil && peer.NodeID != m.record.Load().NodeID {
			seeds = append(seeds, net.JoinHostPort(host, strconv.Itoa(m.cfg.GossipPort)))
		}
	}
	for _, peer := range m.worker.LostPeers() {
		seed := net.JoinHostPort(cmp.Or(peer.AdvertiseAddr, peer.Addr).String(), strconv.Itoa(m.cfg.GossipPort))
		seed = m.tunnelRoute(peer.NodeID, seed)
		if !slices.Contains(seeds, seed) {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

func (m *member) onManagers(list []assignment.Manager) {
	managers := make([]pki.Manager, 0, len(list))
	for _, a := range list {
		managers = append(managers, pki.Manager(a))
	}
	if len(managers) == 0 {
		return
	}
	m.remember(func(r *statedir.Record) { setManagers(r, managers) })
}

func (m *member) onGossipKeys(keys [][]byte) {
	if err := m.gossip.SetKeys(keys); err != nil {
		m.log.Error("failed to install new gossip keys", "error", err)
		return
	}
	m.remember(func(r *statedir.Record) {
		if err := r.SealGossipKeys(m.key, keys); err != nil {
			m.log.Error("failed to save gossip keys", "error", err)
		}
	})
}

// onRefused notes that the cluster does not want this node any more, or takes it for a
// copy of itself, as for some seconds after a daemon was killed. What runs here goes on
// until the node is told to leave.
func (m *member) onRefused(err error) {
	switch {
	case errdefs.IsPermissionDenied(err):
		m.log.Error("the managers rejected this node: run `shoal leave` here, then join again if it should be part of the cluster", "error", err)
		m.node.setError(err)
	case errdefs.IsConflict(err):
		m.log.Warn("another daemon recently used this node's identity; if it has stopped, its session expires within seconds", "error", err)
		m.node.setErrorIfNone(err) // usually transient, so it must not hide why the manager is not running
	}
}

// remember changes the record, and the file if the node is in the cluster.
func (m *member) remember(change func(*statedir.Record)) {
	m.mu.Lock()
	next := *m.record.Load()
	change(&next)
	m.record.Store(&next)
	m.mu.Unlock()
	if !m.isReady() {
		return // an init or join that has yet to succeed writes it then
	}
	if err := m.saveRecord(); err != nil {
		m.log.Error("failed to write the node record", "error", err)
	}
}

func (m *member) saveRecord() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.record.Load().Save(m.cfg.dir().Record())
}

func toAssignment(list []pki.Manager) []assignment.Manager {
	managers := make([]assignment.Manager, 0, len(list))
	for _, m := range list {
		managers = append(managers, assignment.Manager(m))
	}
	return managers
}

func removeAll(dir string) error {
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove %s: %w", dir, err)
	}
	return nil
}
