package model

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/node"
	"shoal/node/statedir"
)

const (
	image = "web:1"
	// databaseImage exposes PostgreSQL's port, and declares a VOLUME at dataPath.
	databaseImage = "postgres:1"
	// classPath and registeredPath are mount points on every host.
	classPath      = "/mnt/disk"
	registeredPath = "/mnt/photos"
	// trashTime is longer than any command waits, so every entry of the trash is observed.
	trashTime = 3 * time.Minute
)

// cluster is one run of a script: managers, three workers, and the user who operates them.
type cluster struct {
	*report
	ctx     context.Context //nolint:containedctx // lasts for the run
	dir     string
	network *network
	manager *host   // the one that the user calls
	peers   []*host // the other managers
	workers []*host
	storage *host // the file server, which only has files
	cloud   *cloud
	api     *client.Client
	ledger  *ledger

	file          stackFile           // as the user last edited it
	backup        []byte              // of the cluster
	backupVolumes []volumespec.Volume // those that it has records of
	seen          *view               // the last observation

	isFenceBroken bool
	isLeaderDown  bool
}

// host is a machine. Its engine and its files outlive its daemon.
type host struct {
	name, addr, root string
	engine           *dockerd
	off              bool
	unmounted        string // the mount point of a missing disk
	stopDaemon       func() // nil while none runs
	// healthySince is since when the host has been ready with all its mounts; zero while it is not.
	healthySince time.Time
}

func (h *host) path(elem ...string) string { return filepath.Join(h.root, filepath.Join(elem...)) }

func (h *host) nodeID() string {
	r, err := statedir.LoadRecord(statedir.Dir(h.path("state")).Record())
	if err != nil {
		return ""
	}
	return r.NodeID
}

// runCluster forms a cluster below dir, calls use, and stops everything.
func runCluster(ctx context.Context, dir string, r *report, use func(*cluster)) {
	c := &cluster{
		report: r, ctx: ctx, dir: dir,
		network: &network{listeners: map[string]*listener{}, cuts: map[direction]bool{}, streams: map[direction][]*stream{}},
		ledger:  newLedger(r), file: stackFile{}, seen: &view{},
	}
	c.storage = &host{name: "storage", root: filepath.Join(dir, "storage")}
	c.must(os.MkdirAll(c.storage.path(sharedPath), 0o755))
	c.cloud = &cloud{report: r, dir: c.storage.path("cloud"), disks: map[string]*cloudDisk{}, hosts: map[string]*dockerd{}, pending: map[string]bool{}}
	c.manager = c.newHost("m1", 1)
	for i := 1; i <= 3; i++ {
		c.workers = append(c.workers, c.newHost(fmt.Sprint("w", i), 1+i))
		defer c.cloud.serve(c.workers[i-1].engine)()
	}
	c.api = c.client(c.manager)
	defer c.api.Close()
	defer c.runTasks()()
	c.form()
	use(c)
	for _, h := range c.hosts() {
		c.powerOff(h)
	}
	time.Sleep(time.Minute) // virtual: timeouts of libraries expire, so that no goroutine is left
}

func (c *cluster) hosts() []*host { return slices.Concat([]*host{c.manager}, c.peers, c.workers) }

func (c *cluster) newHost(name string, number int) *host {
	h := &host{name: name, addr: fmt.Sprint("127.0.0.", number, ":2377"), root: filepath.Join(c.dir, name)}
	h.engine = newDockerd(name, h.root, c.ledger)
	h.engine.cloud = c.cloud
	c.install(h)
	c.start(h)
	return h
}

// install gives a host empty disks.
func (c *cluster) install(h *host) {
	h.engine.loseContainers()
	c.must(os.RemoveAll(h.root))
	for _, dir := range []string{dataRoot + "/volumes", classPath, registeredPath} {
		c.must(os.MkdirAll(h.path(dir), 0o755))
	}
	c.must(os.Symlink(c.storage.path(sharedPath), h.path(sharedPath)))
	h.unmounted = ""
}

// runTasks lets the containers write, until the returned function is called.
func (c *cluster) runTasks() (stop func()) {
	ctx, cancel := context.WithCancel(c.ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			time.Sleep(time.Second) // virtual
			for _, h := range c.workers {
				h.engine.tick()
			}
		}
	})
	return func() { cancel(); running.Wait() }
}

func (c *cluster) form() {
	_, err := c.api.InitSwarm(c.ctx, api.InitRequest{Availability: swarm.NodeAvailabilityDrain})
	c.must(err)
	for _, h := range c.workers {
		c.join(h)
	}
	password := filepath.Join(c.dir, "password")
	c.must(os.WriteFile(password, []byte("correct horse"), 0o600))
	for _, command := range []string{
		"secret create password " + password,
		fmt.Sprint("volume class create --default --trash-time ", trashTime, " standard"),
		fmt.Sprint("volume class create --path ", classPath, " --trash-time ", trashTime, " disk"),
	} {
		if out, code := c.shoal(command); code != 0 {
			c.failf(harness, "%s: %s", command, out)
		}
	}
}

func (c *cluster) dialer(h *host) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, _, _ string) (net.Conn, error) {
		return link{c.network, c.ctx, h.name}.DialContext(ctx, "unix", h.path("shoal.sock"))
	}
}

func (c *cluster) client(h *host) *client.Client {
	cl, err := client.New(client.Config{Dial: c.dialer(h)})
	c.must(err)
	return cl
}

// start powers a host on and starts its daemon, as far as they are not running.
func (c *cluster) start(h *host) {
	if h.off {
		h.off = false
		h.engine.Down(false)
	}
	if h.stopDaemon != nil {
		return
	}
	up, disconnect := context.WithCancel(c.ctx)
	ctx, cancel := context.WithCancel(c.ctx)
	var daemon sync.WaitGroup
	daemon.Go(func() {
		c.must(node.Run(ctx, node.Config{
			StateDir: h.path("state"), Socket: h.path("shoal.sock"), Engine: "unix://" + h.path("no-engine.sock"), Machine: h.name,
			ListenAddr: h.addr, AdvertiseAddr: h.addr, WorkerEngine: h.engine, Network: link{c.network, up, h.name},
			Log: slog.New(slog.NewTextHandler(c.daemonLog(h.name), nil)),
		}))
	})
	h.stopDaemon = func() { disconnect(); cancel(); daemon.Wait() }
	time.Sleep(time.Second) // virtual
}

// kill ends a daemon without a word to its peers. The containers keep running.
func (c *cluster) kill(h *host) {
	if h.stopDaemon != nil {
		h.stopDaemon()
	}
	h.stopDaemon, h.healthySince = nil, time.Time{}
}

func (c *cluster) powerOff(h *host) {
	c.kill(h)
	if !h.off {
		h.off = true
		h.engine.Down(true)
		c.must(h.engine.guard.powerOff())
		c.cloud.unmount(h.name, "")
		c.must(os.RemoveAll(h.path("run")))
	}
}

func (c *cluster) join(h *host) { c.joinAs(h, swarm.NodeRoleWorker, swarm.NodeAvailabilityActive) }

// joinAs makes a host leave the cluster, if it is in one, and join it.
func (c *cluster) joinAs(h *host, role swarm.NodeRole, availability swarm.NodeAvailability) {
	info, err := c.api.SwarmInspect(c.ctx)
	c.must(err)
	c.start(h)
	h.healthySince = time.Time{}
	own := c.client(h)
	defer own.Close()
	if h.nodeID() != "" {
		c.must(own.SwarmLeave(c.ctx, true))
	}
	request := swarm.JoinRequest{JoinToken: info.JoinTokens.Worker, RemoteAddrs: []string{c.manager.addr}, Availability: availability}
	if role == swarm.NodeRoleManager {
		request.JoinToken = info.JoinTokens.Manager
	}
	c.must(own.SwarmJoin(c.ctx, request))
}

// unmount reboots a host with an empty directory in the place of a disk. A disk that has
// never held data stays, since nothing could tell it from its mount point.
func (c *cluster) unmount(h *host, path string) {
	if len(h.copies(path)) == 0 || h.unmounted != "" {
		return
	}
	c.powerOff(h)
	c.must(os.Rename(h.path(path), h.path("detached")))
	c.must(os.Mkdir(h.path(path), 0o755))
	if path == dataRoot {
		h.engine.loseContainers()
		c.must(os.Mkdir(h.engine.volumeDir(""), 0o755))
	}
	h.unmounted = path
	c.start(h)
}

// mount puts a disk back, which hides what was written to its mount point. An engine on an
// empty data root is like a new one, so new volumes are allowed there, and are lost with it.
func (c *cluster) mount(h *host) {
	if h.unmounted == "" {
		return
	}
	if h.unmounted == dataRoot {
		c.powerOff(h)
		h.engine.loseContainers()
		c.ledger.forget(h.copies(dataRoot))
	}
	c.must(os.Rename(h.path(h.unmounted), h.path(fmt.Sprint("hidden-", time.Now().UnixNano()))))
	c.must(os.Rename(h.path("detached"), h.path(h.unmounted)))
	h.unmounted = ""
}
