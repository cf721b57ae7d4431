package manager

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/route"
	"shoal/internal/apierr"
	"shoal/manager/authz"
)

// only returns the route of a server with that pattern, bound to a handler.
func only(server route.Server, pattern string, h http.HandlerFunc, checks ...authz.Check) http.Handler {
	routes := slices.DeleteFunc(route.For(server), func(rt route.Route) bool { return rt.Pattern != pattern })
	return authz.Bind(routes, authz.Handlers{pattern: h}, checks...)
}

// leaderThatSees authorizes as a leader does, for a peer with the given certificate.
func leaderThatSees(peer authz.Caller) http.Handler {
	member := func(_ *http.Request, c authz.Caller) error {
		if c.Name == "removed" {
			return apierr.Denied("not a member")
		}
		return nil
	}
	create := only(route.Leader, "POST /services/create", echo("leader").ServeHTTP)
	rpc := only(route.ManagerRPC, pathAPI+"/", http.StripPrefix(pathAPI, versioned(create)).ServeHTTP, member)
	return authz.Authenticate(func(*http.Request) authz.Caller { return peer }, rpc)
}

func TestForwardTellsARefusedManagerFromARefusedUser(t *testing.T) {
	accepted, demoted := authz.Caller{Role: route.Manager, Name: "self"}, authz.Caller{Role: route.Worker, Name: "self"}
	for name, c := range map[string]struct {
		peer authz.Caller
		user route.Role
		lost bool // the outcome of the first try is unknown
		want int
	}{
		"allowed":                  {accepted, route.Local, false, http.StatusCreated},
		"user refused":             {accepted, route.Viewer, false, http.StatusForbidden},
		"demoted":                  {demoted, route.Local, false, http.StatusServiceUnavailable},
		"removed":                  {authz.Caller{Role: route.Manager, Name: "removed"}, route.Local, false, http.StatusServiceUnavailable},
		"demoted after a lost try": {demoted, route.Local, true, http.StatusGatewayTimeout},
	} {
		var tries atomic.Int32
		leader := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if tries.Add(1) == 1 && c.lost {
				notLeading(w, r)
			} else {
				leaderThatSees(c.peer).ServeHTTP(w, r)
			}
		})
		ctx := authz.WithCaller(t.Context(), authz.Caller{Role: c.user})
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, "/services/create", nil)
		newForwarder(newCouncil("m2"), others{"m2": leader}, nil).ServeHTTP(w, r)
		if w.Code != c.want {
			t.Errorf("%s: %d %s, want %d", name, w.Code, w.Body, c.want)
		}
	}
}

func TestOnlyAManagerTurnsItsRefusalIntoUnavailable(t *testing.T) {
	refuse := func(*http.Request, authz.Caller) error { return apierr.Denied("not a member") }
	identify := func(*http.Request) authz.Caller { return authz.Caller{Role: route.Manager} }
	s := httptest.NewUnstartedServer(authz.Authenticate(identify, only(route.ManagerRPC, "POST "+PathWake, notLeading, refuse)))
	s.EnableHTTP2 = true
	s.StartTLS()
	defer s.Close()
	dial := func(ctx context.Context, addr, _ string) (net.Conn, error) {
		d := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}} //nolint:gosec // the test's own server
		return d.DialContext(ctx, "tcp", addr)
	}
	wake := func(transport http.RoundTripper) error {
		m := &leaderClient{client: &http.Client{Transport: transport}}
		defer m.client.CloseIdleConnections()
		return m.forwardWake(t.Context(), s.Listener.Addr().String(), "web")
	}
	if err := wake(newForwardingTransport(dial)); !errdefs.IsUnavailable(err) {
		t.Errorf("a manager's call: %v", err)
	}
	if err := wake(NewTransport(dial)); !errdefs.IsPermissionDenied(err) {
		t.Errorf("a node's own call: %v", err)
	}
}
