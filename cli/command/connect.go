package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/user"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/term"

	"shoal/api/client"
	"shoal/cli/connect/contexts"
	"shoal/cli/connect/sshcluster"
)

const (
	// probeTimeout limits the check that an address belongs to shoal. It includes ssh's prompts.
	probeTimeout = time.Minute
	// refreshTimeout limits the update of the stored managers at the end of a command.
	refreshTimeout = 10 * time.Second
)

// connection sees the requests of a command.
type connection struct {
	next            http.RoundTripper
	ssh             *sshcluster.Transport // nil for other addresses
	announce        func()
	hasChangedNodes atomic.Bool
	levelGuard      levelGuard
}

func (c *connection) RoundTrip(r *http.Request) (*http.Response, error) {
	if !sshcluster.IsRead(r) {
		c.announce()
		if refusal, err := c.levelGuard.check(r, c.send); refusal != nil || err != nil {
			return refusal, err
		}
		if strings.Contains(r.URL.Path, "/nodes/") {
			c.hasChangedNodes.Store(true)
		}
	}
	return c.send(r)
}

func (c *connection) send(r *http.Request) (*http.Response, error) {
	if c.ssh != nil {
		return c.ssh.RoundTrip(r)
	}
	return c.next.RoundTrip(r)
}

// Connect returns the client, and creates it on first use. It sends a request only to
// check an address that came from Docker's settings.
func (s *Shell) Connect() (*client.Client, error) {
	if s.client != nil {
		return s.client, nil
	}
	if err := s.useDirectoryContext(); err != nil {
		return nil, err
	}
	h, err := s.Host.Resolve(s.Getenv)
	if err != nil {
		return nil, err
	}
	conn := &connection{announce: sync.OnceFunc(func() { fmt.Fprint(s.Err, h.announcement(s.Getenv)) })}
	config := client.Config{
		Host: h.Addr, CAFile: h.ca, CertFile: h.cert, KeyFile: h.key, Token: h.token, UserAgent: "shoal/" + s.Version, Dial: s.Dial,
		WrapTransport: func(next http.RoundTripper) http.RoundTripper {
			conn.next = next
			return conn
		},
	}
	if isSSH(h.Addr) { // several people may share the account on the host
		config.User = cmp.Or(s.Getenv("SUDO_USER"), s.Getenv("USER"), s.Getenv("USERNAME"), accountName())
	}
	if isSSH(h.Addr) && s.Dial == nil {
		conn.ssh, err = sshcluster.New(s.sshConfig(h))
		if err != nil {
			return nil, err
		}
		config.Dial = conn.ssh.Dial
	}
	s.connected = h
	s.connection = conn
	c, err := client.New(config)
	if err != nil {
		return nil, err
	}
	if h.origin != "" {
		if err := h.requireShoal(c); err != nil {
			_ = c.Close() // only idle connections are left
			return nil, err
		}
	}
	s.client = c
	return c, nil
}

func accountName() string {
	if account, err := user.Current(); err == nil {
		return account.Username
	}
	return ""
}

func isSSH(addr string) bool { return strings.HasPrefix(addr, "ssh://") }

func (s *Shell) sshConfig(h Host) sshcluster.Config {
	config := sshcluster.Config{Managers: client.SplitHosts(h.Addr), MayPrompt: s.mayPrompt()}
	if h.stored == nil {
		if len(config.Managers) == 1 {
			config.Node = h.Addr
		}
		return config
	}
	config.Node = h.stored.Node
	config.ClusterID = h.stored.ClusterID
	if s.builtStack != "" {
		config.Preferred, config.HeadStart = builderOf(*h.stored, s.builtStack)
	}
	config.Observe = func(found sshcluster.Membership) {
		if !slices.Equal(h.stored.Following(found).Managers, h.stored.Managers) {
			s.updateContext(func(c *contexts.Context) { *c = c.Following(found) })
		}
	}
	return config
}

// updateContext changes the connected context if it can. Commands also work with a read-only configuration.
func (s *Shell) updateContext(change func(*contexts.Context)) {
	_ = contexts.Update(s.ConfigDir(), func(store *contexts.Store) error {
		if c := store.Latest(*s.connected.stored); c != nil {
			change(c)
		}
		return nil
	})
}

// mayPrompt reports whether somebody is watching. Completion and scripts redirect standard error.
func (s *Shell) mayPrompt() bool {
	stderr, ok := s.Err.(*os.File)
	return ok && term.IsTerminal(stderr.Fd()) && s.Terminal().Is
}

func (s *Shell) sshTransport() *sshcluster.Transport {
	if s.connection == nil {
		return nil
	}
	return s.connection.ssh
}

// AnnounceCluster names the connected cluster once, if another could have been meant.
// The first write calls it, so only commands that change something in other ways need to.
func (s *Shell) AnnounceCluster() {
	if s.connection != nil {
		s.connection.announce()
	}
}

// Close releases the connection to the daemon.
func (s *Shell) Close() {
	if s.client != nil {
		_ = s.client.Close() // only idle connections are left
	}
	ssh := s.sshTransport()
	if ssh == nil {
		return
	}
	defer ssh.Close()
	if s.connected.stored != nil && s.connection.hasChangedNodes.Load() {
		ctx, cancel := context.WithTimeout(context.Background(), refreshTimeout)
		defer cancel()
		_ = ssh.Refresh(ctx) // otherwise the next command updates the context
	}
}

// requireShoal keeps commands away from a plain engine, where they would change its Swarm.
func (h Host) requireShoal(c *client.Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	_, err := c.Version(ctx)
	switch {
	case errdefs.IsNotFound(err):
		return fmt.Errorf("%s is a Docker Engine, not a shoal daemon: set --host or SHOAL_HOST to a manager, or run 'shoal init' to create a cluster", h)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%s did not respond within %s", h, probeTimeout)
	}
	return err
}
