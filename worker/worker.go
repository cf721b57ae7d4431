// Package worker makes a machine run what the managers assign to it: a session
// brings the assignments, an executor carries them out on the engine, on
// networks that package network keeps ready, and what is held is kept on disk,
// so that a daemon that comes back goes on before any manager answers.
package worker

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/overlay"
	"shoal/overlay/tunnel"
	"shoal/worker/builder"
	"shoal/worker/engine"
	"shoal/worker/executor"
	"shoal/worker/file"
	"shoal/worker/images"
	"shoal/worker/ingress"
	"shoal/worker/logstore"
	"shoal/worker/network"
	"shoal/worker/pathcheck"
	"shoal/worker/session"
	"shoal/worker/usage"
	"shoal/worker/volume"
	"shoal/worker/volume/lease"
)

// Config is what a Worker needs. Zero values take the default named.
type Config struct {
	Dir       string // required; made with mode 0700, holds the last assignments
	Key       []byte // required; 32 bytes, what is on disk is sealed with it
	NodeID    string // required
	ClusterID string // required
	// FileDir is where the secrets and configs of tasks are, on a tmpfs that is
	// mounted there: files in Dir.
	FileDir string
	// Session says how to reach the managers and whom to tell what they say. The
	// worker fills in NodeID, Describe, Held, Apply, Log and Registerer. Managers
	// that were heard of in an earlier life are tried besides Session.Managers.
	Session session.Config
	// EngineHost is where the Docker Engine listens: unix:///var/run/docker.sock.
	EngineHost string
	// FetchImage opens an image that is in no registry and that another node has,
	// as docker save writes it; nil: there is no way to get one.
	FetchImage func(ctx context.Context, imageID string) (io.ReadCloser, error)
	// FetchLayers is tried before FetchImage. Its archive may lack as many of the image's lowest layers as held returns.
	FetchLayers func(ctx context.Context, imageID string, held func(layers []string) int) (io.ReadCloser, error)
	// FindLoaded returns the ID of the image that was loaded on another node under a name, or "". Optional.
	FindLoaded func(ctx context.Context, name string) (string, error)
	// DialNode opens an HTTP/2 connection to another node, to copy a volume from it.
	DialNode func(ctx context.Context, nodeID, addr string) (net.Conn, error)
	// ClusterPort and GossipPort are those on which the node listens. Optional.
	ClusterPort, GossipPort uint16
	// Wake asks the leader to start a task of a sleeping service.
	Wake func(ctx context.Context, serviceID string) error
	// RequestAddresses calls a manager; see network.Config.
	RequestAddresses func(context.Context, assignment.AddressRequest) ([]netip.Prefix, error)
	// PeerAlive reports whether gossip reaches a node; nil: traffic avoids only the nodes that managers report down.
	PeerAlive func(nodeID string) bool
	// RenewLeases calls a manager. LeaseDir is shared with the guard, and should be in memory.
	RenewLeases func(context.Context, assignment.LeaseRequest) (assignment.LeaseGrant, error)
	LeaseDir    string
	// Sockets serves tasks that mount the Docker socket; nil: they reach the engine.
	Sockets executor.Sockets
	// Engine is used instead of the one at EngineHost, in tests.
	Engine Engine
	// TunnelKey is the private key, 32 bytes, of this node's end of encrypted
	// tunnels; nil: one that is drawn anew by each start.
	TunnelKey []byte
	// Plane is used instead of the kernel's data plane, in tests. With Engine and
	// without Plane there is none: the kernel is left alone.
	Plane      network.Plane
	Log        *slog.Logger          // slog.Default()
	Registerer prometheus.Registerer // none
	// Helpers says that this program calls RunHelper. Without it, DNS stops with
	// the daemon, and doctor does not test container networking.
	Helpers bool
	// IngressDir is for the control sockets of the ingress proxy. Without it or Helpers, routes are not served.
	IngressDir string
	// DashboardHosts are the names of this node's dashboard, which get no routes.
	DashboardHosts []string
	// ReservedMemory is subtracted from the capacity that the node reports, in bytes.
	ReservedMemory int64
	// ImageGCFree is the percentage of free disk space below which the images that UnusedImages returns are removed.
	ImageGCFree  int64
	UnusedImages func(context.Context, []assignment.Image) (ids []string, err error)
	// ImageExpiry removes those images after this long, whatever the free space. It is off if it or ImageGCFree is 0.
	ImageExpiry time.Duration
	// LogRetention is how long the logs of removed tasks are kept; nil: a week. LogMaxBytes bounds them; default: 1 GiB.
	LogRetention *time.Duration
	LogMaxBytes  int64
}

// Engine is all that a worker needs of a Docker Engine. If it is a usage.Engine too,
// the worker samples the usage of tasks through it.
type Engine interface {
	executor.Engine
	network.Engine
}

// Worker is the worker's side of a node.
type Worker struct {
	cfg      Config
	log      *slog.Logger
	vault    *vault
	writing  sync.Mutex // to the vault
	held     *held
	values   *values
	engine   Engine
	network  *network.Network
	plane    *overlay.Plane      // nil: the kernel is left alone
	paths    *pathcheck.Checker  // nil without Helpers
	volumes  *volume.Agent       // nil with a Config.Engine that is no volume.Host
	ingress  *ingress.Supervisor // nil without Helpers
	leases   *lease.Keeper       // nil without Helpers
	executor *executor.Executor
	session  *session.Session
	sampler  *usage.Sampler
	presence *presence
	images   *images.Collector   // nil with a fake engine
	builder  *builder.Builder    // the same
	exports  *images.ExportCache // likewise
	logs     *logstore.Store     // likewise
	close    func() error        // of the engine

	hasSession atomic.Bool
	isOutdated atomic.Bool // see maxAbsence
}

// New returns a worker that holds what it held when it last ran.
func New(cfg Config) (*Worker, error) {
	if cfg.Dir == "" || cfg.NodeID == "" || cfg.ClusterID == "" {
		return nil, fmt.Errorf("worker needs a directory, a node id and a cluster id: %w", errdefs.ErrInvalidArgument)
	}
	if cfg.Log == nil {
		cfg.Log = slog.Default()
	}
	w := &Worker{cfg: cfg, log: cfg.Log, engine: cfg.Engine, close: func() error { return nil }, values: newValues(), presence: newPresence()}
	var err error
	if w.vault, err = openVault(cfg.Dir, cfg.Key, cfg.ClusterID, cfg.NodeID); err != nil {
		return nil, err
	}
	volumes, err := w.openEngine()
	if err != nil {
		return nil, err
	}
	w.openLogStore()
	last := w.remembered()
	w.held = newHeld(last)
	w.values.apply(assignment.Down{Values: last.Configs})
	w.presence.grace = w.engineGrace
	if err := w.join(last.Fabric, last.Orphans); err != nil {
		return nil, err
	}
	fileDir := cmp.Or(cfg.FileDir, filepath.Join(cfg.Dir, "files"))
	files, err := file.New(fileDir)
	if err != nil {
		return nil, err
	}
	var configure func(assignment.Task, *engine.Container) ([]netip.Addr, error)
	var dialMesh func(context.Context, assignment.Task, netip.AddrPort) error
	if w.plane != nil {
		configure = w.configure
		dialMesh = w.dialMesh
	}
	if docker, ok := w.engine.(*engine.Engine); ok && w.plane != nil && cfg.Helpers {
		w.paths = pathcheck.New(pathcheck.Config{Engine: docker, Network: w.network, NodeID: cfg.NodeID, Args: []string{probeCommand}})
	}
	w.network.SetTasks(w.held.tasks())
	w.sampler = w.newSampler()
	if w.executor, err = executor.New(executor.Config{
		Engine: w.newTaskEngine(), NodeID: cfg.NodeID, ClusterID: cfg.ClusterID,
		Network: w.network, Report: w.report, OnEngine: w.onEngine,
		Values: w.values, Files: files, Volumes: volumes, Fetch: cfg.FetchImage, Configure: configure, Sockets: cfg.Sockets,
		TaskVolumes: w.newTaskVolumes(fileDir), NodeAddr: w.nodeAddr, Leases: w.openLeases(), DialMesh: dialMesh,
		SendRequest: w.routeClient().Get, SaveLog: w.saveLog,
		ImageVolumes: w.imageVolumes(), FetchMissing: w.fetchMissing(), FindLoaded: w.findLoaded(),
		Offline: os.Getenv("DOCKER_SERVICE_PREFER_OFFLINE_IMAGE") == "1",
		Log:     cfg.Log, Registerer: cfg.Registerer,
	}); err != nil {
		return nil, err
	}
	w.session, err = session.New(w.sessionConfig())
	return w, err
}

// openEngine sets the engine and the volume agent. It returns nil for a test's engine that has no volumes.
func (w *Worker) openEngine() (executor.Volumes, error) {
	agent := volume.Config{StateDir: w.cfg.Dir, TaskLabel: executor.TaskLabel, Dial: w.cfg.DialNode, SaveLog: w.saveLog, Log: w.log}
	agent.Wanted = func(taskID string) bool { return w.held.wanted(taskID) }
	agent.Tasks = func() []assignment.Task { return w.held.tasks() }
	switch given := w.engine.(type) {
	case nil:
		docker, err := engine.New(engine.Config{Host: w.cfg.EngineHost, Log: w.log})
		if err != nil {
			return nil, err
		}
		w.engine, w.close, agent.Engine = docker, docker.Close, docker
	case volume.Host:
		agent.Host = given
	default:
		return nil, nil
	}
	w.volumes = volume.New(agent)
	return w.volumes, nil
}

// join makes the worker's part in the networks of the cluster, from what it knew
// of them.
func (w *Worker) join(known *assignment.Known, orphans *network.Orphans) error {
	cfg := w.cfg
	key := cfg.TunnelKey
	if len(key) == 0 {
		key = make([]byte, 32)
		rand.Read(key) // never fails
	}
	if len(key) != 32 {
		return fmt.Errorf("tunnel key has %d bytes, want 32: %w", len(key), errdefs.ErrInvalidArgument)
	}
	public, err := tunnel.PublicKey(key)
	if err != nil {
		return fmt.Errorf("tunnel key: %w", err)
	}
	w.cfg.Session.TunnelKey = public
	plane := cfg.Plane
	var containers network.Containers
	switch {
	case plane != nil:
	case cfg.Engine != nil:
		plane = noPlane{}
	default:
		if w.plane, err = w.newPlane(key); err != nil {
			return err
		}
		plane, containers = w.plane, w.engine
	}
	config := network.Config{
		Engine: w.engine, Plane: plane, NodeID: cfg.NodeID, ClusterID: cfg.ClusterID, Known: known, Orphans: orphans, Applied: w.applied,
		Containers: containers, IPv6: kernelHasIPv6(), Log: cfg.Log, Registerer: cfg.Registerer, RequestAddresses: cfg.RequestAddresses,
	}
	if err := w.addIngress(&config); err != nil {
		return err
	}
	w.network, err = network.New(config)
	return err
}

func kernelHasIPv6() bool {
	_, err := os.Stat("/proc/net/if_inet6")
	return err == nil
}

func (w *Worker) sessionConfig() session.Config {
	c := w.cfg.Session
	c.NodeID, c.Log, c.Registerer = w.cfg.NodeID, w.log, w.cfg.Registerer
	c.Describe, c.Held, c.Apply, c.Values, c.Peers = w.describe, w.held.index, w.apply, w.values.ids, w.peers
	c.Remembered = w.held.remembered
	c.OnSession = w.onSession
	c.OnRefused = w.onRefused
	given, told := c.Managers, c.OnManagers
	c.Managers = func() []assignment.Manager {
		managers := w.held.managers()
		if given != nil {
			managers = append(managers, given()...)
		}
		return managers
	}
	c.OnManagers = func(m []assignment.Manager) {
		w.held.setManagers(m)
		if told != nil {
			told(m)
		}
	}
	return c
}

// peers is the sum of the peers that are known.
func (w *Worker) peers() string {
	if k := w.network.Known(); k != nil {
		return k.PeersSum()
	}
	return ""
}

// remembered returns what is on disk. A file that cannot be read is as none:
// the managers know it all.
func (w *Worker) remembered() memory {
	m, err := w.vault.load()
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		w.log.Error("cannot read saved assignments; waiting for a manager", "error", err)
	}
	return m
}

// Run works until ctx ends. Containers are left running.
func (w *Worker) Run(ctx context.Context) error {
	defer w.close() //nolint:errcheck // nothing is written to the engine's connections then
	tasks := w.held.tasks()
	for _, t := range tasks {
		w.network.SetTaskState(t.ID, t.Status.State)
	}
	w.executor.Set(w.withPortChecks(tasks), false)
	w.isOutdated.Store(wasLongAbsent(w.cfg.Dir, time.Now()))
	w.executor.SetManaged(w.isOutdated.Load())
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return w.recordRunning(ctx) })
	group.Go(func() error { return w.network.Run(ctx) })
	group.Go(func() error { return w.logOutdatedNetworks(ctx) })
	group.Go(func() error { return w.executor.Run(ctx) })
	group.Go(func() error { return w.presence.while(ctx, w.log, w.session.Run) })
	group.Go(func() error { return w.remember(ctx) })
	group.Go(func() error { return w.sampler.Run(ctx) })
	if w.cfg.PeerAlive != nil {
		group.Go(func() error { return w.avoidLostPeers(ctx) })
	}
	if w.volumes != nil {
		group.Go(func() error { return w.volumes.Run(ctx) })
	}
	if w.ingress != nil {
		group.Go(func() error { return w.ingress.Run(ctx) })
	}
	if w.logs != nil {
		group.Go(func() error { return w.logs.Run(ctx) })
	}
	if w.leases != nil {
		group.Go(func() error { return w.renewLeases(ctx) })
	}
	if w.images != nil && w.cfg.UnusedImages != nil {
		group.Go(func() error { return w.images.Run(ctx) })
	}
	return group.Wait()
}

// Volumes returns the volume agent, or nil if Config.Engine is set and is no volume.Host.
func (w *Worker) Volumes() *volume.Agent { return w.volumes }

// apply takes in what a manager assigns. Networks and values come first: tasks
// are made from what is known of them.
func (w *Worker) apply(down assignment.Down) error {
	w.values.apply(down)
	w.network.Apply(down.Fabric, down.Index)
	tasks, complete := w.held.apply(down)
	switch {
	case changesTasks(down):
		w.network.SetTasks(tasks)
		w.executor.Set(w.withPortChecks(tasks), complete)
		w.sampler.Wake()
		if w.leases != nil {
			w.leases.Wake()
		}
	case changesServices(down):
		w.executor.Set(w.withPortChecks(tasks), complete)
	}
	return nil
}

func (w *Worker) applied(index uint64) { w.session.Applied(index) }

func (w *Worker) onEngine(up bool) {
	w.presence.set(up)
	w.network.SetEngine(up)
	if w.volumes != nil {
		w.volumes.EngineChanged()
	}
}

// NetworkReady makes a cluster network ready on this node, for a container that
// is no task, and returns the id of the engine's half. This node must have an
// attachment to it.
func (w *Worker) NetworkReady(ctx context.Context, networkID string) (engineNetworkID string, err error) {
	return w.network.Ready(ctx, networkID)
}

// GatewayReady is NetworkReady for the gateway network of this node.
func (w *Worker) GatewayReady(ctx context.Context) (engineNetworkID string, err error) {
	return w.network.GatewayReady(ctx)
}

// AuditNetworks compares the kernel with what the managers say of networks,
// repairs what differs and tells it, one line each.
func (w *Worker) AuditNetworks(ctx context.Context) (compared int, differences []string, err error) {
	return w.network.Audit(ctx)
}

// report passes on what the executor saw.
func (w *Worker) report(taskID string, s taskstate.Status) {
	w.held.setStatus(taskID, s)
	w.network.SetTaskState(taskID, s.State)
	if w.plane != nil {
		w.plane.HostPortsBound(s.Ports)
	}
	w.session.Report(taskID, s)
	w.sampler.Wake()
}
