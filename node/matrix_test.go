package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/route"
	"shoal/internal/net/pki"
	"shoal/internal/net/wire"
	"shoal/manager/authz"
	"shoal/node/listener"
	"shoal/raftstore/state"
	"shoal/worker/engine/enginetest"
)

// site is a cluster of two managers. Their route.Node handlers do nothing; all
// listeners and all other handlers are real.
type site struct {
	t                *testing.T
	cluster          *state.Cluster
	leader, follower *Node
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{t: t, leader: startNode(t)}
	if _, err := s.leader.init(t.Context(), api.InitRequest{}); err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	s.leader.api.ServeHTTP(w, httptest.NewRequestWithContext(authz.WithCaller(t.Context(), authz.Caller{Role: route.Local}), http.MethodGet, "/swarm", nil))
	var cluster swarm.Swarm
	if err := json.Unmarshal(w.Body.Bytes(), &cluster); err != nil {
		t.Fatal(err)
	}
	s.cluster, s.follower = s.leader.member.manager().View().Cluster(), startNode(t)
	if err := s.follower.join(t.Context(), swarm.JoinRequest{RemoteAddrs: []string{s.leader.cfg.ListenAddr}, JoinToken: cluster.JoinTokens.Manager}, nil); err != nil {
		t.Fatal(err)
	}
	return s
}

func startNode(t *testing.T) *Node {
	t.Helper()
	n := nodeWithEngine(t, func(http.ResponseWriter, *http.Request) {})
	// A random loopback address keeps concurrent test runs apart.
	host := fmt.Sprintf("127.%d.%d.%d", 1+rand.N(250), rand.N(250), 1+rand.N(250))
	n.cfg.ListenAddr, n.cfg.AdvertiseAddr, n.cfg.MetricsAddr = host+":2377", host, host+":9323"
	n.cfg.Socket, n.cfg.WorkerEngine = filepath.Join(t.TempDir(), "s"), enginetest.NewFake()
	own := n.endpoints()
	for pattern := range own {
		own[pattern] = func(http.ResponseWriter, *http.Request) {}
	}
	for _, rt := range route.For(route.Leader) {
		if rt.Servers&route.Node != 0 {
			own[rt.Pattern] = n.cluster
		}
	}
	n.api = n.dockerAPI(own)
	run(t, n.serveSocket)
	run(t, n.serveMetrics)
	run(t, n.supervise)
	return n
}

// credential is signed by root, nil: the cluster's, and issued so long ago for an
// hour.
func (s *site) credential(i pki.Identity, root *pki.Root, ago time.Duration) *pki.Credential {
	s.t.Helper()
	var err error
	if root == nil {
		if root, err = pki.ParseRoot(s.cluster.RootCert, s.cluster.RootKey); err != nil {
			s.t.Fatal(err)
		}
	}
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		s.t.Fatal(err)
	}
	certPEM, err := root.Sign(csrPEM, i, time.Hour, time.Now().Add(-ago))
	if err != nil {
		s.t.Fatal(err)
	}
	c, err := pki.NewCredential("", nil, keyPEM, certPEM, root.CertPEM)
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

// client connects to a listener, with TLS if a protocol is given. c may be nil.
func (s *site) client(network, addr, protocol string, c *pki.Credential) *http.Transport {
	config := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{protocol}} //nolint:gosec // only the server's checks are tested
	if c != nil {
		config.GetClientCertificate = c.GetClientCertificate
	}
	t := &http.Transport{ForceAttemptHTTP2: protocol == listener.ProtocolRPC}
	t.DialTLSContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		if protocol == "" {
			return new(net.Dialer).DialContext(ctx, network, addr)
		}
		conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, network, addr)
		if err == nil && protocol == listener.ProtocolJoin {
			conn = struct{ net.Conn }{conn} // net/http does not know the protocol
		}
		return conn, err
	}
	s.t.Cleanup(t.CloseIdleConnections)
	return t
}

// requestFor returns a request for a route that changes nothing: its body is invalid.
func requestFor(ctx context.Context, prefix string, rt route.Route) *http.Request {
	method, path := rt.Split()
	r := httptest.NewRequestWithContext(ctx, cmp.Or(method, http.MethodPut), "https://node"+prefix+strings.NewReplacer("{", "", "}", "").Replace(path), strings.NewReader("{"))
	r.RequestURI, r.TLS = "", nil
	r.Header.Set("Content-Type", "application/json")
	return r
}

// allowed reports whether a request matched a route and passed authorization.
func allowed(client http.RoundTripper, r *http.Request) (bool, error) {
	response, err := client.RoundTrip(r)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	switch response.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden:
		return false, err
	case http.StatusNotFound, http.StatusMethodNotAllowed: // a mux responds in plain text
		return response.Header.Get("Content-Type") == "application/json", err
	}
	return true, err
}

// check sends every request of the table to one listener, and expects access
// exactly where the listener has a matching route that lists the role.
func (s *site) check(name string, client http.RoundTripper, servers route.Server, role route.Role) {
	mux, roles := http.NewServeMux(), map[string][]route.Role{}
	for _, rt := range route.For(servers) {
		mux.Handle(rt.Pattern, http.NotFoundHandler())
		roles[rt.Pattern] = rt.Roles
	}
	var err error
	for _, rt := range route.All() {
		r := requestFor(s.t.Context(), "", rt)
		r.Header.Set(wire.Header, "0") // stops an authorized RPC before its handler
		if servers == route.API {
			authz.Caller{Role: route.Worker}.SetHeader(r.Header) // would be denied if it reached the leader
		}
		got := false
		if err == nil { // a failed handshake applies to all routes
			got, err = allowed(client, r)
		}
		if _, pattern := mux.Handler(r); got != slices.Contains(roles[pattern], role) {
			s.t.Errorf("%s: %s: allowed is %t, error %v", name, rt.Pattern, got, err)
		}
	}
}

func TestEveryRouteWithEveryRole(t *testing.T) {
	s := newSite(t)
	otherRoot, err := pki.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	id := s.follower.member.record.Load().NodeID
	as := func(id string, role pki.Role) pki.Identity {
		return pki.Identity{NodeID: id, Role: role, ClusterID: s.cluster.ID}
	}
	callers := map[string]struct {
		cred *pki.Credential
		role route.Role
	}{
		"manager":         {s.credential(as(id, pki.RoleManager), nil, 0), route.Manager},
		"worker":          {s.credential(as(id, pki.RoleWorker), nil, 0), route.Worker},
		"client":          {s.credential(as("alice", pki.RoleClient), nil, 0), route.Client},
		"no certificate":  {role: route.Anonymous},
		"removed manager": {cred: s.credential(as("m9", pki.RoleManager), nil, 0)},
		"removed worker":  {cred: s.credential(as("w9", pki.RoleWorker), nil, 0)},
		"expired":         {cred: s.credential(as(id, pki.RoleManager), nil, 3*time.Hour)},
		"another cluster": {cred: s.credential(pki.Identity{NodeID: id, Role: pki.RoleManager, ClusterID: "another"}, nil, 0)},
		"another root":    {cred: s.credential(as(id, pki.RoleManager), otherRoot, 0)},
	}
	var all sync.WaitGroup // concurrent, because each doctor request takes seconds
	defer all.Wait()
	for via, n := range map[string]*Node{"leader": s.leader, "follower": s.follower} {
		all.Go(func() { s.check(via+", socket", s.client("unix", n.cfg.Socket, "", nil), route.API, route.Local) })
		s.check(via+", metrics", s.client("tcp", n.cfg.MetricsAddr, "", nil), route.Metrics, route.Anonymous)
		for name, c := range callers {
			name, addr := via+", "+name, n.cfg.ListenAddr
			all.Go(func() { s.check(name+", API", s.client("tcp", addr, listener.ProtocolHTTP, c.cred), route.API, c.role) })
			s.check(name+", RPC", s.client("tcp", addr, listener.ProtocolRPC, c.cred), route.RPC, c.role)
			s.check(name+", join", s.client("tcp", addr, listener.ProtocolJoin, c.cred), route.Join, route.Anonymous)
		}
		// The leader authorizes again, whatever the receiving node has let through.
		for _, rt := range route.For(route.Leader) {
			expectDenied(t, n.member.manager().API(), "", rt)
		}
	}
}

// expectDenied calls a handler without an identity, and with each role that the route does not list.
func expectDenied(t *testing.T, h http.Handler, prefix string, rt route.Route) {
	t.Helper()
	for _, role := range []route.Role{"", "unknown", route.Anonymous, route.Worker, route.Client, route.Manager, route.Local, route.Viewer, route.Deployer, route.EngineUser} {
		if slices.Contains(rt.Roles, role) || role == "" && rt.Resource == route.Logins {
			continue
		}
		ctx, want := t.Context(), http.StatusUnauthorized
		if role != "" {
			ctx, want = authz.WithCaller(ctx, authz.Caller{Role: role, Name: rt.Pattern}), http.StatusForbidden // rate limits are per name
		}
		w, r := httptest.NewRecorder(), requestFor(ctx, prefix, rt)
		authz.Caller{Role: route.Local}.SetHeader(r.Header)
		h.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s %s with role %q: status %d, want %d", r.Method, r.URL.Path, role, w.Code, want)
		}
	}
}

// A listener without TLS that serves the API handler grants nothing.
func TestAPIDeniesByDefault(t *testing.T) {
	n := testNode(t)
	for _, rt := range route.For(route.API) {
		expectDenied(t, n.api, "", rt)
		expectDenied(t, n.api, "/v1.41", rt)
	}
}
