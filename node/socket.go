package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"shoal/internal/limit"
	"shoal/internal/pki"
	"shoal/manager/api"
)

// serveSocket answers the Docker API on the unix socket until ctx ends.
func (n *Node) serveSocket(ctx context.Context) error {
	listener, err := listenUnix(n.cfg.Socket)
	if err != nil {
		return err
	}
	return serve(ctx, listener, n.dockerAPI(), func(s *http.Server) { s.ConnContext = withPeer })
}

// serve answers on l until ctx ends, then lets requests end for a moment.
func serve(ctx context.Context, l net.Listener, h http.Handler, configure func(*http.Server)) error {
	server := &http.Server{
		Handler:           h,
		ReadHeaderTimeout: limit.HeaderTime,
		MaxHeaderBytes:    limit.HeaderBytes,
		IdleTimeout:       limit.IdleTime,
		BaseContext:       func(net.Listener) context.Context { return ctx },
	}
	if configure != nil {
		configure(server)
	}
	stopped := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(stopped)
		grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		if server.Shutdown(grace) != nil {
			_ = server.Close() // connections that do not end by themselves
		}
	})
	err := server.Serve(l)
	if !stop() {
		<-stopped
	}
	if isClosed(err) {
		return ctx.Err()
	}
	return err
}

// listenUnix makes the socket: for root and the group docker, if there is one
// to share it with, is up to the directory; others cannot open it.
func listenUnix(path string) (net.Listener, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil { //nolint:gosec // the socket has its own mode
		return nil, fmt.Errorf("socket directory: %w", err)
	}
	// The state directory is locked, so a socket that nobody answers on is one
	// that a dead daemon left behind; one that answers belongs to another.
	if conn, err := net.DialTimeout("unix", path, time.Second); err == nil {
		conn.Close()
		return nil, failed("socket %s is in use by another process: choose another one with --socket", path)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("remove stale socket: %w", err)
	}
	listener, err := net.Listen("unix", path)
	if err != nil {
		return nil, fmt.Errorf("listen on socket: %w", err)
	}
	if err := os.Chmod(path, 0o660); err != nil { //nolint:gosec // root and its group
		listener.Close()
		return nil, err
	}
	return listener, nil
}

// dockerAPI is a Docker Engine's API: what is about the cluster is answered
// here or by a manager, the rest by the engine of whatever node it is about.
func (n *Node) dockerAPI() http.Handler { return n.answer(n.endpoints()) }

// answer is dockerAPI with these calls of the node's own.
func (n *Node) answer(own []endpoint) http.Handler {
	local := http.NewServeMux()
	for _, e := range own {
		local.Handle(e.pattern, only(e.roles, e.handler))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set(api.WhoHeader, n.who(r)) // whatever the client says
		bare, err := api.Unversioned(r)
		if err != nil {
			api.WriteError(w, err)
			return
		}
		done, ok := n.admit(w, bare)
		if !ok {
			return
		}
		defer done()
		bare = withOriginal(bare, r.URL.Path)
		if _, pattern := local.Handler(bare); pattern != "" {
			local.ServeHTTP(w, bare)
			return
		}
		if status, err := mayUse(bare, overTCP()); err != nil {
			writeError(w, status, err)
			return
		}
		switch {
		case isCluster(bare.URL.Path):
			n.cluster(w, bare)
		case strings.HasPrefix(bare.URL.Path, "/distribution/"):
			n.engine.inspectDistribution(w, bare)
		case !n.elsewhere(w, bare):
			n.engine.ServeHTTP(w, r)
		}
	})
}

// isCluster reports whether a path is about the cluster, so that only a
// manager can answer.
func isCluster(path string) bool {
	for _, root := range []string{"/swarm", "/nodes", "/services", "/tasks", "/secrets", "/configs", "/shoal"} {
		if path == root || strings.HasPrefix(path, root+"/") {
			return true
		}
	}
	return false
}

// cluster has a manager answer.
func (n *Node) cluster(w http.ResponseWriter, r *http.Request) {
	m, failure := n.current()
	switch {
	case m == nil:
		writeError(w, http.StatusServiceUnavailable, errNoSwarm)
	case errors.Is(failure, errLocked):
		writeError(w, http.StatusServiceUnavailable, errLocked)
	case failure != nil && m.manager() == nil:
		writeError(w, http.StatusServiceUnavailable, fmt.Errorf("%w (%w)", errPreparing, failure))
	case m.manager() == nil && m.role() == pki.RoleManager:
		writeError(w, http.StatusServiceUnavailable, errPreparing)
	case m.manager() == nil:
		writeError(w, http.StatusServiceUnavailable, errWorker)
	default:
		m.manager().API().ServeHTTP(w, r)
	}
}

// What a node that is not a manager says; clients match these texts.
var (
	errNoSwarm   = unavailable(`This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.`)
	errWorker    = unavailable(`This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. Please run this command on a manager node or promote the current node to a manager.`)
	errPreparing = unavailable("This node is not a swarm manager. Manager is being prepared or has trouble connecting to the cluster.")
)
