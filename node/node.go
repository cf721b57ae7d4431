// Package node is the long-running process of a machine: it holds the node's
// identity, the cluster's one listener, the local socket, and runs the roles
// that the node has. It composes manager, worker and gossip and decides
// nothing about the cluster itself.
package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/limit"
	"shoal/internal/net/pki"
	"shoal/manager/remote/resolver"
	"shoal/node/engineproxy"
	"shoal/node/migrate"
	"shoal/node/statedir"
	"shoal/node/tasksocket"
	"shoal/raftstore/state"
)

// Node is one machine, in a cluster or not.
type Node struct {
	cfg      Config
	log      *slog.Logger
	engine   *engineproxy.Proxy
	resolver *resolver.Resolver
	registry *prometheus.Registry
	refusals *limit.Refusals
	callers  *limit.Callers
	api      http.Handler // requires an authz.Caller
	sockets  *tasksocket.Server

	joined chan *member // from Init and Join to the supervisor
	change sync.Mutex   // one of init, join and leave at a time

	mu     sync.Mutex
	member *member // nil: in no cluster
	err    error   // why the member does not run at the moment
}

// Run runs the node until ctx ends. Containers are left as they are.
func Run(ctx context.Context, cfg Config) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return err
	}
	lock, err := cfg.dir().Prepare()
	if err != nil {
		return err
	}
	defer statedir.Release(lock)
	if err := migrate.Run(cfg.dir()); err != nil {
		return err
	}
	n, err := newNode(cfg)
	if err != nil {
		return err
	}
	defer n.engine.Close()
	defer n.sockets.Close()
	if err := n.resume(); err != nil {
		return err
	}
	n.sockets.Resume()
	g, ctx := errgroup.WithContext(pki.WithDialer(ctx, cfg.Network))
	g.Go(func() error { return n.serveSocket(ctx) })
	g.Go(func() error { return n.serveMetrics(ctx) })
	g.Go(func() error { return n.serveDashboard(ctx) })
	// The manager stops only after it has responded to the requests that tasks have in progress.
	drained, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	g.Go(func() error {
		<-ctx.Done()
		n.announceRestart(drained)
		n.sockets.Drain()
		stop()
		return nil
	})
	g.Go(func() error { return n.supervise(drained) })
	n.log.Info("shoal is up", "version", cfg.Version, "socket", cfg.Socket, "state", cfg.StateDir)
	if err := g.Wait(); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

func newNode(cfg Config) (*Node, error) {
	registry := newRegistry(cfg.Version)
	refusals, err := limit.NewRefusals(registry, cfg.Log)
	n := &Node{
		cfg: cfg, log: cfg.Log, engine: engineproxy.New(cfg.engineSocket(), cfg.Log), registry: registry,
		refusals: refusals, callers: limit.NewCallers(refusals), joined: make(chan *member, 1),
	}
	n.engine.CheckElsewhere = n.checkNotLoaded
	n.resolver = resolver.New(resolver.Config{Engine: n.engine, CertsDir: resolver.CertsDir})
	n.lowerOOMScore()
	n.api = n.dockerAPI(n.endpoints())
	n.sockets = n.newTaskSockets()
	return n, err
}

// resume takes up the membership that is on disk. What an interrupted init or
// join has left behind is removed: it never got as far as a record.
func (n *Node) resume() error {
	_, unfinished := os.Lstat(n.cfg.dir().Unfinished())
	r, err := statedir.LoadRecord(n.cfg.dir().Record())
	if errdefs.IsNotFound(err) {
		found := n.cfg.dir().Leftovers()
		if unfinished == nil || len(found) == 0 {
			return n.cfg.dir().Wipe()
		}
		return apierr.Precondition("%s is missing, but this node was in a cluster: restore it from a backup, or remove %s to start without that cluster", n.cfg.dir().Record(), strings.Join(found, ", "))
	}
	if errors.Is(err, state.ErrNewer) {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w: restore it from a backup, or empty %s and join again", err, n.cfg.StateDir)
	}
	if err := os.RemoveAll(n.cfg.dir().Unfinished()); err != nil {
		return err
	}
	n.sayIgnored(r)
	n.start(newMember(n, r, nil))
	return nil
}

// sayIgnored tells of flags that do not count, because the request to init or
// join said otherwise.
func (n *Node) sayIgnored(r *statedir.Record) {
	if n.cfg.ListenAddr == "" && n.cfg.AdvertiseAddr == "" || r.Asked != nil && *r.Asked == (statedir.Asked{}) {
		return
	}
	if r.Flags != nil && *r.Flags != *n.addressFlags() {
		return // see applyAddressFlags
	}
	a, err := n.addresses("", "")
	if err != nil || n.cfg.ListenAddr != "" && a.Listen != r.Listen || n.cfg.AdvertiseAddr != "" && a.Advertise != r.Advertise {
		n.log.Warn("keeping the addresses of a later command; change them with `shoal node update --advertise-addr ADDRESS --listen-addr ADDRESS self`",
			"listen", r.Listen, "advertise", r.Advertise, "listen-addr", n.cfg.ListenAddr, "advertise-addr", n.cfg.AdvertiseAddr)
	}
}

// start makes m the node's membership. The supervisor runs it.
func (n *Node) start(m *member) {
	n.mu.Lock()
	n.member, n.err = m, nil
	n.mu.Unlock()
	n.joined <- m
}

// supervise runs the memberships of this node, one after the other.
func (n *Node) supervise(ctx context.Context) error {
	for {
		select {
		case m := <-n.joined:
			n.keepRunning(ctx, m)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// keepRunning runs m until it leaves or ctx ends. A member that fails, on a
// listener that is taken or an expired certificate, is tried again.
func (n *Node) keepRunning(ctx context.Context, m *member) {
	defer close(m.done)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(m.left, cancel)
	defer stop()
	wait := backoff.Backoff{Min: 200 * time.Millisecond, Max: 10 * time.Second}
	said := ""
	for {
		started := time.Now()
		err := m.run(ctx)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errReaddressed) || errors.Is(err, errNewEra) {
			continue
		}
		n.setError(err)
		if time.Since(started) > time.Minute {
			wait.Reset()
			said = ""
		}
		if text := fmt.Sprint(err); text != said {
			said = text // once for a reason: it may take hours until someone comes
			n.log.Error("node stopped; retrying startup", "error", err)
		}
		if errors.Is(err, statedir.ErrLocked) {
			if m.awaitUnlock(ctx) != nil {
				return
			}
			continue
		}
		if wait.Wait(ctx) != nil {
			return
		}
	}
}

func (n *Node) setError(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.err = err
}

func (n *Node) setErrorIfNone(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err == nil {
		n.err = err
	}
}

// current returns the membership, nil if there is none, and its last failure.
func (n *Node) current() (*member, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.member, n.err
}

// stop ends the membership and waits until nothing of it runs.
func (n *Node) stop(m *member) {
	m.leave()
	<-m.done
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.member == m {
		n.member, n.err = nil, nil
	}
}

// state is what `docker info` and the ping header say of this node.
func (n *Node) state() swarm.LocalNodeState {
	m, err := n.current()
	switch {
	case m == nil:
		return swarm.LocalNodeStateInactive
	case errors.Is(err, statedir.ErrLocked):
		return swarm.LocalNodeStateLocked
	case err != nil:
		return swarm.LocalNodeStateError
	case !m.isReady():
		return swarm.LocalNodeStatePending
	}
	return swarm.LocalNodeStateActive
}
