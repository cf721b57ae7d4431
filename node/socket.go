package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/net/httperr"
	"shoal/internal/net/pki"
	managerapi "shoal/manager/api"
	"shoal/manager/authz"
	"shoal/node/authn"
	"shoal/node/engineproxy"
	"shoal/node/listener"
	"shoal/node/statedir"
	"shoal/node/tasksocket"
)

// serveSocket answers the Docker API on the unix socket until ctx ends.
func (n *Node) serveSocket(ctx context.Context) error {
	if n.cfg.Network != nil {
		return n.serveTestSocket(ctx)
	}
	l, err := listener.ListenUnix(n.cfg.Socket)
	if err != nil {
		return err
	}
	if gid := n.cfg.SocketGroup; gid != 0 {
		if err := os.Chown(n.cfg.Socket, -1, gid); err != nil {
			n.log.Warn("failed to set the group of the socket", "gid", gid, "error", err)
		}
	}
	return listener.Serve(ctx, l, authz.Authenticate(n.socketUser, n.api), func(s *http.Server) { s.ConnContext = withPeer })
}

func (n *Node) newTaskSockets() *tasksocket.Server {
	cfg := tasksocket.Config{
		Socket: n.cfg.Socket, EngineSocket: n.cfg.engineSocket(), API: authz.Authenticate(n.taskUser, n.api), Log: n.log,
		TokenAPI:   authn.OnSourceSocket(n.tokenAPI()),
		Configure:  func(s *http.Server) { s.ConnContext = withPeer },
		AwaitReady: func(ctx context.Context) { awaitStartup(ctx, n.state) },
	}
	if n.cfg.SocketHelper {
		cfg.HelperDir = n.cfg.dir().WorkerDir()
	}
	return tasksocket.New(cfg)
}

// startupWait is how long tasks' requests wait for an unlocked node to reach its cluster.
// It is limited because requests for the local engine work without a quorum.
const startupWait = 30 * time.Second

// awaitStartup waits while the node is locked or starting.
func awaitStartup(ctx context.Context, state func() swarm.LocalNodeState) {
	for since := time.Now(); time.Since(since) < startupWait; {
		switch state() {
		case swarm.LocalNodeStateActive, swarm.LocalNodeStateInactive:
			return
		case swarm.LocalNodeStateLocked:
			since = time.Now()
		default:
		}
		if backoff.Pause(ctx, 100*time.Millisecond) != nil {
			return
		}
	}
}

// dockerAPI is a Docker Engine's API: what is about the cluster is answered
// here or by a manager, the rest by the engine of whatever node it is about.
func (n *Node) dockerAPI(own authz.Handlers) http.Handler {
	routes := n.bindAPI(own)
	mux := http.NewServeMux() // redirects unclean paths while they still have their version
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		bare, err := managerapi.Unversioned(r)
		if err != nil {
			httperr.Write(w, err)
			return
		}
		done, ok := n.admit(w, bare)
		if !ok {
			return
		}
		defer done()
		routes.ServeHTTP(w, engineproxy.WithOriginal(bare, r.URL.Path))
	})
	return n.authenticator().Wrap(mux)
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
