package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"shoal/internal/apierr"
	"shoal/internal/httperr"
	"shoal/internal/pki"
	"shoal/manager/api"
	"shoal/node/engineproxy"
	"shoal/node/listener"
	"shoal/node/statedir"
)

// serveSocket answers the Docker API on the unix socket until ctx ends.
func (n *Node) serveSocket(ctx context.Context) error {
	l, err := listener.ListenUnix(n.cfg.Socket)
	if err != nil {
		return err
	}
	return listener.Serve(ctx, l, n.dockerAPI(), func(s *http.Server) { s.ConnContext = withPeer })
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
			httperr.Write(w, err)
			return
		}
		done, ok := n.admit(w, bare)
		if !ok {
			return
		}
		defer done()
		bare = engineproxy.WithOriginal(bare, r.URL.Path)
		if _, pattern := local.Handler(bare); pattern != "" {
			local.ServeHTTP(w, bare)
			return
		}
		if status, err := mayUse(bare, overTCP()); err != nil {
			httperr.WriteStatus(w, status, err)
			return
		}
		switch {
		case isCluster(bare.URL.Path):
			n.cluster(w, bare)
		case strings.HasPrefix(bare.URL.Path, "/distribution/"):
			n.engine.InspectDistribution(w, bare)
		default:
			n.container(w, bare)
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
		httperr.WriteStatus(w, http.StatusServiceUnavailable, errNoSwarm)
	case errors.Is(failure, statedir.ErrLocked):
		httperr.WriteStatus(w, http.StatusServiceUnavailable, statedir.ErrLocked)
	case failure != nil && m.manager() == nil:
		httperr.WriteStatus(w, http.StatusServiceUnavailable, fmt.Errorf("%w (%w)", errPreparing, failure))
	case m.manager() == nil && m.role() == pki.RoleManager:
		httperr.WriteStatus(w, http.StatusServiceUnavailable, errPreparing)
	case m.manager() == nil:
		httperr.WriteStatus(w, http.StatusServiceUnavailable, errWorker)
	default:
		m.manager().API().ServeHTTP(w, r)
	}
}

// What a node that is not a manager says; clients match these texts.
var (
	errNoSwarm   = apierr.Unavailable(`This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.`)
	errWorker    = apierr.Unavailable(`This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. Please run this command on a manager node or promote the current node to a manager.`)
	errPreparing = apierr.Unavailable("This node is not a swarm manager. Manager is being prepared or has trouble connecting to the cluster.")
)
