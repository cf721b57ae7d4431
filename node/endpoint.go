package node

import (
	"net/http"
	"net/http/pprof"
	"slices"

	"shoal/internal/apierr"
	"shoal/internal/httperr"
	"shoal/internal/pki"
	"shoal/manager/logs"
	"shoal/node/engineproxy"
)

// endpoint is a call of the API that this node answers itself, whether it is a
// manager or not. Literals of it name all three, so none goes without roles.
type endpoint struct {
	pattern string // of http.ServeMux, without the version of the API
	// roles are the certificate roles that may call it over TCP. Who may open the
	// node's socket may call everything.
	roles   []pki.Role
	handler http.HandlerFunc
}

// overTCP are the roles that the API over TCP is for.
func overTCP() []pki.Role { return []pki.Role{pki.RoleClient, pki.RoleManager} }

// endpoints are the calls that are neither the managers' nor the engine's.
func (n *Node) endpoints() []endpoint {
	remote := overTCP()
	// Profiles tell much about a process: only who may use the socket sees them.
	socketOnly := []pki.Role{}
	var networks []endpoint
	for pattern, h := range n.engine.NetworkHandlers(n.membership) {
		networks = append(networks, endpoint{pattern, remote, h})
	}
	return slices.Concat(networks, []endpoint{
		{"GET /_ping", remote, n.ping},
		{"GET /version", remote, n.engine.Version},
		{"GET /info", remote, n.info},
		{"GET /events", remote, n.events},
		{"GET /services/{id}/logs", remote, n.logs((*logs.Logs).Service)},
		{"GET /tasks/{id}/logs", remote, n.logs((*logs.Logs).Task)},
		{"POST /shoal/v1/forward/{container}", remote, n.withManager(engineproxy.ForwardPort)},
		{"POST /swarm/init", remote, n.handleInit},
		{"POST /swarm/join", remote, n.handleJoin},
		{"POST /swarm/leave", remote, n.handleLeave},
		{"POST /swarm/unlock", remote, n.handleUnlock},
		{"POST /shoal/v1/recover", remote, n.handleRecover},
		{"GET " + BackupPath, remote, n.handleBackup},
		{"GET " + BackupPath + "/key", remote, n.handleBackupKey},
		{"POST " + RestorePath, remote, n.handleRestore},
		{"GET /shoal/v1/version", remote, n.shoalVersion},
		{"GET /shoal/v1/healthz", remote, n.healthz},
		{"GET /shoal/v1/readyz", remote, n.readyz},
		{"GET /shoal/v1/livez", remote, n.livez},
		{"GET " + StatusPath, remote, n.status},
		{"GET " + PreflightPath, remote, n.preflight},
		{"GET /shoal/v1/metrics", remote, n.metricsHandler().ServeHTTP},
		{"GET /shoal/v1/debug/profile", socketOnly, pprof.Profile},
		{"GET /shoal/v1/debug/trace", socketOnly, pprof.Trace},
		{"GET /shoal/v1/debug/{profile}", socketOnly, func(w http.ResponseWriter, r *http.Request) {
			pprof.Handler(r.PathValue("profile")).ServeHTTP(w, r)
		}},
	})
}

// only has next answer those who may call it.
func only(roles []pki.Role, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status, err := mayUse(r, roles); err != nil {
			httperr.WriteStatus(w, status, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// mayUse reports whether who made a request has one of the roles. On the socket
// that is for its mode to say. Over TCP the door has refused strangers and workers
// before, and this is the second lock.
func mayUse(r *http.Request, roles []pki.Role) (status int, err error) {
	if r.TLS == nil {
		return 0, nil
	}
	peer, err := pki.PeerIdentity(*r.TLS)
	switch {
	case err != nil:
		return http.StatusUnauthorized, err
	case len(roles) == 0:
		return http.StatusForbidden, apierr.Denied("%s: %s is only available on the local socket", peer, r.URL.Path)
	case !slices.Contains(roles, peer.Role):
		return http.StatusForbidden, apierr.Denied("%s: %s over TCP requires role %v", peer, r.URL.Path, roles)
	}
	return 0, nil
}
