// Package authz identifies callers and enforces the route table. A request is
// denied unless a listener has identified its caller and the table lists that
// caller's role.
package authz

import (
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/containerd/errdefs"

	"shoal/api/route"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
)

// Authorize decides whether c may call a route. path is the requested path, for messages.
func Authorize(c Caller, rt route.Route, path string) error {
	switch {
	case c.Role == "":
		return errdefs.ErrUnauthenticated.WithMessage("no certificate or token")
	case slices.Contains(rt.Roles, c.Role):
		return nil
	case slices.Equal(rt.Roles, []route.Role{route.Local}):
		return apierr.Denied("%s: %s is only available on the local socket", c, path)
	case c.Rights != nil:
		return apierr.Denied("permission denied: %s may not %s: it requires %s; ask an admin for access", c, action(rt, path), requirement(rt))
	}
	return apierr.Denied("%s may not call %s", c, path)
}

func requirement(rt route.Route) string {
	switch {
	case slices.Contains(rt.Roles, route.Deployer):
		return "the role deployer"
	case slices.Contains(rt.Roles, route.EngineUser):
		return "the role deployer with the grant engine"
	}
	return "the role admin for the whole cluster"
}

// Handlers maps route patterns to their handlers.
type Handlers map[string]http.HandlerFunc

// Check is a further condition on an authorized request from a direct peer.
type Check func(r *http.Request, peer Caller) error

// Bind returns a mux that authorizes each request before it calls the handler.
// It panics unless routes and handlers match one to one.
func Bind(routes []route.Route, handlers Handlers, checks ...Check) *http.ServeMux {
	mux, unbound := http.NewServeMux(), maps.Clone(handlers)
	for _, rt := range routes {
		next := handlers[rt.Pattern]
		if next == nil {
			panic(fmt.Sprintf("route %q has no handler", rt.Pattern))
		}
		delete(unbound, rt.Pattern)
		mux.HandleFunc(rt.Pattern, func(w http.ResponseWriter, r *http.Request) {
			r, err := admit(r, rt, checks)
			if err == nil {
				next(w, r)
				return
			}
			if rt.Servers&route.RPC != 0 && errdefs.IsPermissionDenied(err) {
				w.Header().Set(wire.RefusedHeader, "1")
			}
			httperr.Write(w, err)
		})
	}
	if len(unbound) > 0 {
		panic(fmt.Sprintf("handlers %q are not in the table of package api/route", slices.Sorted(maps.Keys(unbound))))
	}
	return mux
}

// admit returns the request as its handler should see it.
func admit(r *http.Request, rt route.Route, checks []Check) (*http.Request, error) {
	c := CallerOf(r.Context())
	if isPublic := rt.Servers&route.API != 0 && slices.Contains(rt.Roles, route.Anonymous); isPublic && c.Role == "" {
		c = Caller{Role: route.Anonymous}
		r = r.WithContext(WithCaller(r.Context(), c))
	}
	if err := Authorize(c, rt, r.URL.Path); err != nil {
		return nil, err
	}
	for _, check := range checks {
		if err := check(r, c); err != nil {
			return nil, err
		}
	}
	if rt.Verb != route.Impersonate {
		return r, nil
	}
	c, err := original(c, r.Header)
	return r.WithContext(WithCaller(r.Context(), c)), err
}

// SameProtocol is a Check that rejects RPCs of another protocol version.
func SameProtocol(r *http.Request, _ Caller) error { return wire.Check(r) }
