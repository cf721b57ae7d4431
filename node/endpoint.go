package node

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/pprof"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/imagespec"
	"shoal/api/route"
	"shoal/api/tasklog"
	"shoal/internal/net/wire"
	"shoal/manager"
	"shoal/manager/authz"
	"shoal/manager/remote/logs"
	"shoal/node/authn"
	"shoal/node/engineproxy"
	"shoal/node/scoped"
	"shoal/node/volumeapi"
)

// endpoints are the handlers of the route.Node routes.
func (n *Node) endpoints() authz.Handlers {
	handlers := authz.Handlers{
		"GET /_ping":                               n.ping,
		"GET /version":                             n.engine.Version,
		"GET " + authn.WhoamiPath:                  n.authenticator().Whoami,
		"GET /info":                                n.info,
		"GET /events":                              n.events,
		"GET /services/{id}/logs":                  n.logs((*logs.Logs).Service),
		"GET /tasks/{id}/logs":                     n.logs((*logs.Logs).Task),
		"GET " + tasklog.Path:                      n.logs((*logs.Logs).Search),
		"DELETE " + tasklog.Path:                   n.logs((*logs.Logs).Delete),
		"POST " + api.ForwardPath + "/{container}": n.withManager(engineproxy.ForwardPort),
		"POST /swarm/init":                         wire.HandleJSON(n.handleInit),
		"POST /swarm/join":                         wire.Handle(n.handleJoin),
		"POST /swarm/leave":                        wire.Handle(n.handleLeave),
		"POST /swarm/unlock":                       wire.Handle(n.handleUnlock),
		"POST " + api.RecoverPath:                  wire.HandleJSON(n.handleRecover),
		"POST /shoal/v1/nodes/{id}/addresses":      wire.HandleJSON(n.handleAddresses),
		"GET " + api.BackupPath:                    wire.Handle(n.handleBackup),
		"GET " + api.BackupKeyPath:                 wire.HandleJSON(n.handleBackupKey),
		"POST " + api.RestorePath:                  wire.HandleJSON(n.handleRestore),
		"POST /shoal/v1/rebuild":                   wire.HandleJSON(n.handleRebuild),
		"GET " + api.VersionPath:                   n.shoalVersion,
		"GET /shoal/v1/healthz":                    n.healthz,
		"GET /shoal/v1/readyz":                     n.readyz,
		"GET /shoal/v1/livez":                      n.livez,
		"GET " + api.ProblemsPath:                  wire.HandleJSON(n.problems),
		"GET " + api.StatusPath:                    n.status,
		"GET " + api.PreflightPath:                 n.preflight,
		"GET /shoal/v1/metrics":                    n.metricsHandler().ServeHTTP,
		"GET /shoal/v1/debug/profile":              pprof.Profile,
		"GET /shoal/v1/debug/trace":                pprof.Trace,
		"GET /shoal/v1/debug/{profile}":            namedProfile,
		"POST " + api.ImageUploadPath:              serveImages(n, n.uploadImage),
		"POST " + api.ImageOfferPath:               serveImages(n, n.offerImage),
		"POST " + api.ImageAdoptPath:               serveImages(n, adoptImage),
		"POST " + imagespec.BuildPath:              n.withManager(buildImage),
		"GET /distribution/":                       n.inspectDistribution,
		"/":                                        n.passThrough,
	}
	login := n.limitedLogin()
	for _, pattern := range []string{"GET " + access.LoginPath, "POST " + access.LoginPath, "POST " + access.LoginPath + "/start"} {
		handlers[pattern] = login
	}
	maps.Copy(handlers, n.engine.NetworkHandlers(n.membership))
	maps.Copy(handlers, volumeapi.Handlers(n.engine, n.membership))
	return handlers
}

// bindAPI binds the node's own handlers, and passes the other API routes to the leader or an engine.
func (n *Node) bindAPI(own authz.Handlers) http.Handler {
	handlers, routes := maps.Clone(own), route.For(route.API)
	for _, rt := range routes {
		if rt.Servers&route.Node != 0 {
			continue
		}
		if own[rt.Pattern] != nil {
			panic(fmt.Sprintf("route %q has a handler but is not a route.Node route", rt.Pattern))
		}
		handlers[rt.Pattern] = n.cluster
		if rt.Servers == route.Engine {
			handlers[rt.Pattern] = n.container
		}
	}
	for _, rt := range routes {
		if h := handlers[rt.Pattern]; h != nil && rt.Servers != route.Leader {
			handlers[rt.Pattern] = n.authenticator().Confirmed(rt, n.restricted(rt, h))
		}
	}
	return authz.Bind(routes, handlers)
}

// restricted keeps callers without the engine grant away from the engine's own objects.
func (n *Node) restricted(rt route.Route, unrestricted http.HandlerFunc) http.HandlerFunc {
	if !scoped.Serves(rt) {
		return unrestricted
	}
	return func(w http.ResponseWriter, r *http.Request) {
		rights := authz.CallerOf(r.Context()).Rights
		if rights == nil || rights.Has(access.Engine) {
			unrestricted(w, r)
			return
		}
		n.withManager(func(mgr *manager.Manager, w http.ResponseWriter, r *http.Request) {
			scoped.Server{Manager: mgr, Engine: n.engine, Rights: *rights}.Serve(rt, w, r)
		})(w, r)
	}
}

// passThrough serves paths that have no route of their own. Cluster paths go to
// the leader, which may run a newer version, and never to the engine's Swarm.
func (n *Node) passThrough(w http.ResponseWriter, r *http.Request) {
	if isCluster(r.URL.Path) {
		n.cluster(w, r)
		return
	}
	if isOwnBuild(r) {
		n.guardedBuild(w, r)
		return
	}
	n.engine.Original(w, r)
}

func namedProfile(w http.ResponseWriter, r *http.Request) {
	pprof.Handler(r.PathValue("profile")).ServeHTTP(w, r)
}
