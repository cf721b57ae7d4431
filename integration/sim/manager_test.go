package sim

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/net/pki"
	"shoal/manager"
	"shoal/manager/controller/ca"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// host is a machine with a manager. It can crash, and starts again from its disk.
type host struct {
	world      *world
	name       string
	disk       *raftstore.Memory
	credential *pki.Credential
	founding   *manager.Founding
	admission  raftstore.Admission // of its newest time as a manager

	// changing holds one token while somebody starts or ends the daemon. Virtual time
	// passes meanwhile, which it does not for who waits for a mutex.
	changing chan struct{}

	mu      sync.Mutex
	life    *life        // nil: it is down
	retired bool         // the machine is a worker only
	worker  *http.Server // that says so, once no log is left
}

// endTime is how long a daemon may take to end. Who waits for it is systemd,
// which gives it 90 s, and a user.
const endTime = 15 * time.Second

// life is one run of a host's daemon.
type life struct {
	mgr    *manager.Manager
	rpc    http.Handler
	ctx    context.Context //nolint:containedctx // ends when the process dies
	cancel context.CancelFunc
	ended  chan struct{}
	seen   uint64 // the newest index that the referee has seen
	values *prometheus.Registry
}

// found makes the first manager of a cluster.
func (w *world) found(name string) error {
	cluster, err := ca.NewCluster(context.Background(), ca.Founding{}, time.Now())
	if err != nil {
		return err
	}
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		return err
	}
	node, certPEM, err := ca.FirstNode(context.Background(), cluster, w.application(name, csrPEM), time.Now())
	if err != nil {
		return err
	}
	j := &joined{id: node.ID, keyPEM: keyPEM, answer: &pki.JoinResponse{Certificate: certPEM, RootCert: cluster.RootCert}}
	return w.appoint(name, j, &manager.Founding{Cluster: cluster, Node: node})
}

// appoint starts a manager, which is a worker as well.
func (w *world) appoint(name string, j *joined, founding *manager.Founding) (err error) {
	if j.session, err = shown(j.answer.Certificate); err != nil {
		return err
	}
	h, err := w.newHost(name, j)
	if err != nil {
		return err
	}
	h.founding = founding
	w.hosts[name], w.workers[name] = h, w.newWorker(name, j)
	if founding == nil {
		if err := w.admit(w.workers[name], h); err != nil {
			return err
		}
	}
	if err := h.start(); err != nil {
		return err
	}
	w.workers[name].start()
	return nil
}

func (w *world) newHost(name string, j *joined) (*host, error) {
	credential, err := pki.NewCredential("", nil, j.keyPEM, j.answer.Certificate, j.answer.RootCert)
	return &host{world: w, name: name, disk: raftstore.NewMemory(), credential: credential, changing: make(chan struct{}, 1)}, err
}

func (w *world) application(name string, csrPEM []byte) pki.JoinRequest {
	addr := w.addr(name)
	return pki.JoinRequest{CSR: csrPEM, Addr: addr, GossipAddr: addr, Hostname: name, Level: state.Level}
}

// now is the present run of the daemon, nil while there is none.
func (h *host) now() *life {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.life
}

// start starts the daemon from the host's disk, unless it runs.
func (h *host) start() error {
	h.changing <- struct{}{}
	defer func() { <-h.changing }()
	if h.now() != nil || h.isRetired() {
		return nil
	}
	n, values := h.world.net, prometheus.NewRegistry()
	mgr, err := manager.New(manager.Config{
		Addr: h.world.addr(h.name), Key: make([]byte, 32), Credential: h.credential,
		Raft: n.listen(h.name, manager.RaftProtocol), Dial: h.dial, DialNode: h.ask, DialPeer: h.dialPeer, Founding: h.founding,
		Admission: func() (raftstore.Admission, error) { return h.admission, nil },
		Tune:      h.tune, Registerer: values, Log: slog.New(&ear{world: h.world, machine: h.name}),
	})
	if err != nil {
		return fmt.Errorf("start %s: %w", h.name, err)
	}
	l := &life{mgr: mgr, rpc: mgr.RPC(), ended: make(chan struct{}), values: values}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	server := h.server(l.rpc)
	door := n.listen(h.name, manager.RPCProtocol)
	go func() { _ = server.ServeTLS(door, "", "") }() // it ends with an error, always
	go func() {
		defer close(l.ended)
		if err := mgr.Run(l.ctx); l.ctx.Err() == nil || !errors.Is(err, context.Canceled) {
			h.world.broken("%s: its manager ended: %v", h.name, err)
		}
		_ = server.Close() // likewise
	}()
	h.mu.Lock()
	h.life, h.founding = l, nil
	h.mu.Unlock()
	return nil
}

func (h *host) server(handler http.Handler) *http.Server {
	return &http.Server{
		Handler: handler, ReadHeaderTimeout: 5 * time.Second, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		TLSConfig: pki.ServerTLS(pki.Server{Credential: h.credential, Protocols: []string{manager.RPCProtocol}}),
	}
}

// tune keeps the log in memory, and takes snapshots often: managers that start, or
// come back after a while, then use them.
func (h *host) tune(c *raftstore.Config) {
	c.Memory, c.SnapshotEvery, c.SnapshotInterval, c.TrailingEntries = h.disk, 200, 10*time.Second, 100
}

// crash ends the daemon: its connections break, and nothing that it still does
// reaches anybody. It returns when the disk is free for the next one.
func (h *host) crash() {
	h.changing <- struct{}{}
	defer func() { <-h.changing }()
	h.mu.Lock()
	l := h.life
	h.life = nil
	h.mu.Unlock()
	if l == nil {
		return
	}
	h.world.net.crash(h.name)
	l.cancel()
	began := time.Now()
	<-l.ended
	if took := time.Since(began); took > endTime {
		h.world.broken("%s takes %s to end", h.name, took)
	}
	families, _ := l.values.Gather() // with an error, it still returns the other metrics
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "shoal_controller_missed_changes_total" && m.GetCounter().GetValue() > 0 {
				h.world.broken("a controller of %s missed a change: %v", h.name, m)
			}
		}
	}
}

// figures are what a manager tells of its log, for people who look into a break.
func (h *host) figures() string {
	l := h.now()
	if l == nil {
		return fmt.Sprintf("%s: down, a worker: %t", h.name, h.isRetired())
	}
	text := h.name + ":"
	families, err := l.values.Gather()
	for _, f := range families {
		if name, ours := strings.CutPrefix(f.GetName(), "shoal_raftstore_"); ours && f.GetMetric()[0].GetGauge() != nil {
			text += fmt.Sprintf(" %s=%v", name, f.GetMetric()[0].GetGauge().GetValue())
		}
	}
	return fmt.Sprint(text, " ", errors.Join(err, l.mgr.Ready()))
}

// dial reaches a manager for one of its protocols.
func (h *host) dial(ctx context.Context, addr, protocol string) (net.Conn, error) {
	conn, err := h.world.net.dial(ctx, h.name, h.world.machineAt(addr), protocol)
	if err != nil || protocol == manager.RaftProtocol {
		return conn, err
	}
	return h.secure(ctx, conn, protocol)
}

func (h *host) secure(ctx context.Context, conn net.Conn, protocol string) (net.Conn, error) {
	secure := tls.Client(conn, pki.ClientTLS(pki.Client{Credential: h.credential, Protocols: []string{protocol}}))
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secure, nil
}

// joined is what a machine has once a manager has let it in.
type joined struct {
	id      string
	keyPEM  []byte
	answer  *pki.JoinResponse
	session tls.ConnectionState // what managers see of it
}

// key is a machine's private key, and its request for a certificate.
type key struct{ keyPEM, csrPEM []byte }

// join lets a machine into the cluster.
func (w *world) join(name string, role swarm.NodeRole) (*joined, error) {
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		return nil, err
	}
	return w.joinWith(key{keyPEM, csrPEM}, name, role)
}

// joinWith may be repeated with the same key, and makes one node.
func (w *world) joinWith(k key, name string, role swarm.NodeRole) (*joined, error) {
	leader := w.leader()
	if leader == nil {
		return nil, errNoLeader
	}
	tokens, err := ca.Tokens(leader.mgr.View())
	if err != nil {
		return nil, err
	}
	request := w.application(name, k.csrPEM)
	request.Token = tokens.Worker
	if role == swarm.NodeRoleManager {
		request.Token = tokens.Manager
	}
	j := &joined{keyPEM: k.keyPEM, answer: &pki.JoinResponse{}}
	if err := call(leader.ctx, leader.mgr.Join(), http.MethodPost, pki.JoinPath, "", request, j.answer); err != nil {
		return nil, fmt.Errorf("let %s in: %w", name, err)
	}
	j.id = j.answer.NodeID
	j.session, err = shown(j.answer.Certificate)
	return j, err
}

// shown is a connection on which the other end has shown this certificate.
func shown(certPEM []byte) (tls.ConnectionState, error) {
	cert, err := pki.ParseCert(certPEM)
	return tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}}, err
}

// leader is the manager that leads in the newest term, nil if none does.
func (w *world) leader() *life {
	if h := w.hosts[w.referee.leading()]; h != nil {
		return h.now()
	}
	return nil
}

// ear hears what a manager logs: who leads, and in which term.
type ear struct {
	world   *world
	machine string
	attrs   []slog.Attr
}

func (e *ear) Enabled(_ context.Context, l slog.Level) bool {
	return l >= slog.LevelInfo
}

func (e *ear) Handle(_ context.Context, r slog.Record) error {
	if r.Message == "changed" || r.Message == "node joined" {
		return nil // the script says so
	}
	text := ""
	note := func(a slog.Attr) bool {
		if r.Message == "leading" && a.Key == "term" {
			e.world.referee.leads(e.machine, a.Value.Uint64())
		}
		text += " " + a.String()
		return true
	}
	for _, a := range e.attrs {
		note(a)
	}
	r.Attrs(note)
	e.world.note("%s: %s%s", e.machine, r.Message, text)
	return nil
}

func (e *ear) WithAttrs(attrs []slog.Attr) slog.Handler {
	next := *e
	next.attrs = slices.Concat(e.attrs, attrs)
	return &next
}

func (e *ear) WithGroup(string) slog.Handler { return e }
