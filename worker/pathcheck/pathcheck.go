// Package pathcheck tests the paths that tasks use, for doctor.
//
// Every node runs one probe container, attached like a task to a temporary
// overlay and to the routing mesh. Its image is empty and its program is the
// daemon's own, so no registry is needed. The container only holds a network
// namespace, in which the daemon opens the sockets. Nothing is written to Raft.
package pathcheck

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"shoal/core/assignment"
	"shoal/internal/host/selfmount"
	"shoal/overlay/sandbox"
	"shoal/worker/engine"
)

const (
	// Lifetime is how long a probe container runs if nobody stops it.
	Lifetime       = 2 * time.Minute
	cleanupTimeout = 15 * time.Second
	name           = "shoal-doctor-probe" // of the container, image and network
	probePort      = 80
)

// Network attaches containers to the cluster's networks.
type Network interface {
	Known() *assignment.Known
	SetExtra(ctx context.Context, extra assignment.Fabric) error
	Attach(ctx context.Context, t assignment.Task) (engine.Attachment, error)
	Configure(t assignment.Task, c *engine.Container) ([]netip.Addr, error)
}

// Config is what a Checker needs. All fields are required.
type Config struct {
	Engine  *engine.Engine
	Network Network
	NodeID  string
	Args    []string // make this program wait for Lifetime
}

// Checker runs the probe container of a node. It is safe for concurrent use.
type Checker struct {
	cfg Config

	mu       sync.Mutex
	users    int // Starts without a Stop
	expiry   *time.Timer
	fabric   assignment.Fabric
	mesh     netip.Addr
	sandbox  *sandbox.Sandbox
	listener net.Listener
	serving  sync.WaitGroup
}

// New returns a Checker without a container.
func New(cfg Config) *Checker { return &Checker{cfg: cfg} }

// Start runs the probe container, on an encrypted network too if asked, and
// returns its mesh address. Concurrent callers share one container.
func (c *Checker) Start(ctx context.Context, encrypted bool) (netip.Addr, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.users == 0 {
		if err := c.start(ctx, encrypted); err != nil {
			_ = c.remove() // the first error is the cause
			return netip.Addr{}, err
		}
		c.expiry = time.AfterFunc(Lifetime, c.Close)
	}
	c.users++
	return c.mesh, nil
}

// Stop undoes one Start.
func (c *Checker) Stop() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.users == 1 {
		return c.remove()
	}
	c.users = max(c.users-1, 0)
	return nil
}

// Close removes the container, whoever uses it.
func (c *Checker) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.users > 0 {
		_ = c.remove() // the next Start removes what is left
	}
}

func (c *Checker) start(ctx context.Context, encrypted bool) error {
	k := c.cfg.Network.Known()
	if k == nil || k.Peers[c.cfg.NodeID].Index == 0 {
		return fmt.Errorf("this node has no mesh subnet yet: %w", errdefs.ErrUnavailable)
	}
	c.fabric = probeFabric(k.Peers, encrypted)
	if err := errors.Join(c.removeContainer(ctx), c.cfg.Network.SetExtra(ctx, c.fabric)); err != nil {
		return err
	}
	task := probeTask(c.fabric.Networks, k.Peers[c.cfg.NodeID])
	running, err := c.runContainer(ctx, task)
	if err != nil {
		return err
	}
	addrs, err := c.cfg.Network.Configure(task, running)
	if err != nil {
		return err
	}
	c.mesh = addrs[0]
	if c.sandbox, err = sandbox.Open(running.PID, c.mesh); err != nil {
		return err
	}
	return c.sandbox.Do(func() (err error) {
		if c.listener, err = net.Listen("tcp4", fmt.Sprint(":", probePort)); err == nil {
			c.serving.Go(c.serve)
		}
		return err
	})
}

func (c *Checker) runContainer(ctx context.Context, task assignment.Task) (*engine.Container, error) {
	mounts, err := selfmount.Mounts()
	if err != nil {
		return nil, err
	}
	attachment, err := c.cfg.Network.Attach(ctx, task)
	if err != nil {
		return nil, err
	}
	if err := c.cfg.Engine.ImportEmptyImage(ctx, name); err != nil {
		return nil, fmt.Errorf("create image: %w", err)
	}
	id, err := c.cfg.Engine.Create(ctx, engine.Spec{
		Name: name, Endpoints: attachment.Endpoints,
		Config: &container.Config{Image: name, Entrypoint: []string{selfmount.Path}, Cmd: c.cfg.Args},
		HostConfig: &container.HostConfig{
			DNS:         []string{attachment.DNS[0].String()},
			Mounts:      mounts,
			SecurityOpt: []string{"label=disable"}, // SELinux would deny running a host file
			LogConfig:   container.LogConfig{Type: "none"},
		},
	})
	if err == nil {
		err = c.cfg.Engine.Start(ctx, id)
	}
	if err != nil {
		return nil, err
	}
	return c.cfg.Engine.Inspect(ctx, id)
}

// serve answers each connection with the ID of this node.
func (c *Checker) serve() {
	for {
		conn, err := c.listener.Accept()
		if err != nil {
			return
		}
		_, _ = io.WriteString(conn, c.cfg.NodeID) // the client reports a failure
		conn.Close()
	}
}

func (c *Checker) remove() error {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	if c.expiry != nil {
		c.expiry.Stop()
	}
	if c.listener != nil {
		c.listener.Close()
		c.serving.Wait()
	}
	if c.sandbox != nil {
		c.sandbox.Close()
	}
	c.users, c.listener, c.sandbox = 0, nil, nil
	return errors.Join(c.removeContainer(ctx), c.cfg.Network.SetExtra(ctx, assignment.Fabric{}))
}

func (c *Checker) removeContainer(ctx context.Context) error {
	for _, remove := range []func(context.Context, string) error{c.cfg.Engine.Remove, c.cfg.Engine.RemoveImage} {
		if err := remove(ctx, name); err != nil && !errdefs.IsNotFound(err) {
			return fmt.Errorf("remove %s: %w", name, err)
		}
	}
	return nil
}
