// Package sshcluster connects a command to any manager of a cluster, through one SSH login. It stays
// with that manager until a request fails, because a build or an exec takes several requests to one engine.
package sshcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"
)

// Config describes a cluster. Addresses are ssh://[USER@]HOST[:PORT][/SOCKET].
type Config struct {
	// Managers are tried in this order.
	Managers []string
	// Preferred is tried first, if it is among them.
	Preferred string
	// HeadStart replaces defaultHeadStart.
	HeadStart time.Duration
	// Node receives the requests of ForNode. Without it, they fail.
	Node string
	// ClusterID, if set, excludes the nodes of other clusters.
	ClusterID string
	// MayPrompt lets ssh use the terminal if no host accepts a login without it.
	MayPrompt bool
	// Observe, if set, receives the cluster's managers whenever they have been read.
	Observe func(Membership)
}

// Transport sends requests and opens connections. It is safe for concurrent use.
type Transport struct {
	config   Config
	lifetime context.Context
	stop     func()
	searches singleflight.Group
	node     *link

	mu        sync.Mutex
	managers  []*link // the latest choice is first
	current   *link
	keepUntil time.Time // server errors start no search before this time
	err       error
}

// New returns a transport without connecting.
func New(config Config) (_ *Transport, err error) {
	t := &Transport{config: config}
	t.lifetime, t.stop = context.WithCancel(context.Background())
	for _, address := range config.Managers {
		l, err := newLink(t.lifetime, address)
		if err != nil {
			return nil, err
		}
		t.managers = append(t.managers, l)
	}
	if i := slices.Index(config.Managers, config.Node); i >= 0 {
		t.node = t.managers[i]
	} else if config.Node != "" {
		t.node, err = newLink(t.lifetime, config.Node)
	}
	if i := slices.Index(config.Managers, config.Preferred); i >= 0 {
		t.managers = moveToFront(t.managers, t.managers[i])
	}
	return t, err
}

// Address returns that of the manager that was chosen last.
func (t *Transport) Address() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.managers[0].address
}

// Close ends all connections.
func (t *Transport) Close() {
	t.stop()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.managers {
		l.close()
	}
	if t.node != nil {
		t.node.close()
	}
}

// Err returns why the latest request or connection has failed. Docker's client replaces some errors with its own advice.
func (t *Transport) Err() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}

func (t *Transport) fail(err error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.err = err
	return err
}

type forNodeKey struct{}

// ForNode marks requests that are about the node that receives them, so that no other manager takes its place.
func ForNode(ctx context.Context) context.Context { return context.WithValue(ctx, forNodeKey{}, true) }

// Dial opens a connection to the current manager.
func (t *Transport) Dial(ctx context.Context, _, _ string) (net.Conn, error) {
	l, err := t.choose(ctx)
	if err != nil {
		return nil, err
	}
	return l.dial()
}

// IsRead reports whether a request changes nothing.
func IsRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// RoundTrip repeats a read once if its manager fails. It never repeats a write.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	first, err := t.choose(r.Context())
	if err != nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, err
	}
	resp, err := t.send(first, r)
	hasSucceeded := err == nil && resp.StatusCode < http.StatusInternalServerError
	if hasSucceeded || !IsRead(r) || r.Context().Err() != nil {
		return resp, err
	}
	next, searchErr := t.choose(r.Context())
	if err == nil {
		if searchErr != nil || next == first {
			return resp, nil
		}
		resp.Body.Close()
	}
	if searchErr != nil {
		return nil, searchErr
	}
	return t.send(next, r)
}

// send makes the next request check the manager again if this one fails.
func (t *Transport) send(l *link, r *http.Request) (*http.Response, error) {
	resp, err := l.api.HTTPClient().Transport.RoundTrip(r)
	if errors.Is(r.Context().Err(), context.Canceled) {
		return resp, err
	}
	t.mu.Lock()
	isServerError := err == nil && resp.StatusCode >= http.StatusInternalServerError
	isSuspect := err != nil || isServerError && time.Now().After(t.keepUntil)
	if isSuspect && t.current == l {
		t.current = nil
	}
	t.mu.Unlock()
	switch {
	case err == nil:
		return resp, nil
	case IsRead(r):
		return nil, t.fail(fmt.Errorf("%s: %w", l.address, err))
	}
	return nil, t.fail(fmt.Errorf("%s: %w; the request may have been applied: check the result before you repeat it", l.address, err))
}

// Refresh reads the cluster's managers again.
func (t *Transport) Refresh(ctx context.Context) error {
	t.mu.Lock()
	t.current = nil
	t.mu.Unlock()
	_, err := t.choose(ctx)
	return err
}
