package manager

import (
	"net/http"
	"strings"

	"shoal/api"
	"shoal/api/route"
	"shoal/internal/apierr"
	"shoal/internal/pki"
	managerapi "shoal/manager/api"
	"shoal/manager/authz"
)

// Aliases of types that are declared in shoal/api.
//
//nolint:revive // each is documented where it is declared
type (
	Features    = api.Features
	NodeRelease = api.NodeRelease
	Release     = api.Release
)

// RPC is one call that other nodes may make, over HTTP/2 with certificates on
// both ends.
//
// Deprecated: use packages shoal/api/route and shoal/manager/authz.
type RPC struct {
	Method  string
	Path    string     // a final slash stands for all below
	Roles   []pki.Role // of the certificates that may call it
	Handler http.Handler
}

// RPCs lists the internal calls that managers serve.
//
// Deprecated: use packages shoal/api/route and shoal/manager/authz.
func (m *Manager) RPCs() (rpcs []RPC) {
	handlers := m.rpcHandlers()
	for _, rt := range route.For(route.ManagerRPC) {
		method, path := rt.Split()
		rpcs = append(rpcs, RPC{method, path, convertRoles[pki.Role](rt.Roles), handlers[rt.Pattern]})
	}
	return rpcs
}

// RPCMux routes internal calls to their handlers, for cluster members with one of their roles.
//
// Deprecated: use packages shoal/api/route and shoal/manager/authz.
func RPCMux(rpcs []RPC, member func(r *http.Request, nodeID string) error) *http.ServeMux {
	mux := http.NewServeMux()
	check := func(r *http.Request, peer authz.Caller) error {
		if err := member(r, peer.Name); err != nil {
			return apierr.Denied("%v", err)
		}
		return nil
	}
	for _, rpc := range rpcs {
		rt := route.Route{Pattern: strings.TrimSpace(rpc.Method + " " + rpc.Path), Roles: convertRoles[route.Role](rpc.Roles)}
		if rpc.Path == pathAPI+"/" {
			rt.Verb = route.Impersonate
		}
		bound := authz.Bind([]route.Route{rt}, authz.Handlers{rt.Pattern: rpc.Handler.ServeHTTP}, check, authz.SameProtocol)
		mux.Handle(rt.Pattern, authz.Authenticate(authz.ByCertificate, bound))
	}
	return mux
}

// Routes lists every call that the leader serves.
//
// Deprecated: use packages shoal/api/route and shoal/manager/authz.
func (m *Manager) Routes() (routes []managerapi.Route) {
	handlers := m.apiHandlers()
	for _, rt := range route.For(route.Leader) {
		method, path := rt.Split()
		routes = append(routes, managerapi.Route{Method: method, Pattern: path, Handler: handlers[rt.Pattern], Write: method != http.MethodGet, Roles: managerapi.Remote()})
	}
	return routes
}

func convertRoles[To, From ~string](roles []From) (out []To) {
	for _, role := range roles {
		out = append(out, To(role))
	}
	return out
}
