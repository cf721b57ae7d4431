package node

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/limit"
	"shoal/internal/pki"
	"shoal/manager"
	"shoal/manager/api"
	"shoal/manager/ca"
	"shoal/node/listener"
	"shoal/node/statedir"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// site is a node that manages a cluster alone, with all its doors open. What it
// answers itself only says that it was reached; the cluster's API is real.
type site struct {
	t       *testing.T
	cluster *state.Cluster
	manager *manager.Manager
	member  *member
	socket  string
}

// route is a call behind one of the doors, and the roles that it is for.
type route struct {
	door, method, path string
	roles              []string
}

const (
	reachedHeader = "Reached"
	pretended     = "somebody else"
)

func reached(w http.ResponseWriter, _ *http.Request) { w.Header().Set(reachedHeader, "yes") }

func newSite(t *testing.T) *site {
	t.Helper()
	cluster, err := ca.NewCluster(t.Context(), ca.Founding{}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, cluster: cluster}
	own := s.credential(pki.Identity{NodeID: "m1", Role: pki.RoleManager, ClusterID: cluster.ID}, nil, 0)
	m1 := statetest.Node("m1", statetest.Manager)
	m1.Addr = l.Addr().String()
	replica := manager.Replica{Dir: filepath.Join(t.TempDir(), "raft"), NodeID: "m1", Addr: m1.Addr, Key: make([]byte, 32)}
	if _, err := manager.Restore(replica, statetest.View(cluster, m1, statetest.Node("w1")), nil); err != nil {
		t.Fatal(err)
	}
	n := testNode(t)
	m := newMember(n, &statedir.Record{NodeID: "m1", ClusterID: cluster.ID}, nil)
	m.credential.Store(own)
	m.doors = listener.NewDoors(l, pki.ServerTLS(pki.Server{
		Credential: own, Protocols: []string{listener.ProtocolRaft, listener.ProtocolSession, listener.ProtocolRPC, listener.ProtocolJoin, listener.ProtocolHTTP},
		Anonymous: []string{listener.ProtocolJoin}, Late: []string{listener.ProtocolRaft}, Allow: m.allow,
	}), limit.NewConnections(n.refusals), n.log)
	s.manager, err = manager.New(manager.Config{Dir: replica.Dir, Addr: m1.Addr, Key: replica.Key, Credential: own, Raft: m.doors.Share(listener.ProtocolRaft), Dial: m.dial, Log: n.log})
	if err != nil {
		t.Fatal(err)
	}
	m.inCharge, n.member, s.member = s.manager, m, m
	s.open(n)
	return s
}

// open serves all doors, and the socket, until the test ends.
func (s *site) open(n *Node) {
	for i := range s.manager.RPCs() {
		s.manager.RPCs()[i].Handler = http.HandlerFunc(reached)
	}
	rpcs, endpoints := s.member.rpcs(), n.endpoints()
	for i := range rpcs {
		rpcs[i].Handler = http.HandlerFunc(reached)
	}
	for i := range endpoints {
		endpoints[i].handler = func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get(api.WhoHeader) != pretended { // who it is, the node says
				reached(w, r)
			}
		}
	}
	s.socket = filepath.Join(s.t.TempDir(), "s")
	socket, err := net.Listen("unix", s.socket)
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, run := range []func() error{
		func() error { return s.manager.Run(ctx) },
		func() error { return s.member.doors.Run(ctx) },
		func() error { return s.member.serveJoin(ctx) },
		func() error {
			return listener.ServeHTTP2(ctx, s.member.doors.Door(listener.ProtocolRPC), s.member.rpcHandler(rpcs))
		},
		func() error {
			return listener.Serve(ctx, s.member.doors.Door(listener.ProtocolHTTP), n.answer(endpoints), nil)
		},
		func() error { return listener.Serve(ctx, socket, n.answer(endpoints), nil) },
	} {
		running.Go(func() {
			if err := run(); !errors.Is(err, context.Canceled) {
				s.t.Error(err)
			}
		})
	}
	s.t.Cleanup(func() { cancel(); running.Wait() })
	patience, stop := context.WithTimeout(ctx, 2*time.Minute)
	defer stop()
	if !s.manager.Led(patience) {
		s.t.Fatal("the manager does not lead")
	}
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

// routes are all calls behind certificates, by what they declare.
func (s *site) routes() (all []route) {
	for _, rpc := range slices.Concat(s.member.rpcs(), s.manager.RPCs()) {
		r := route{listener.ProtocolRPC, rpc.Method, rpc.Path, nil}
		for _, role := range rpc.Roles {
			r.roles = append(r.roles, string(role))
		}
		all = append(all, r)
	}
	for _, e := range s.member.node.endpoints() {
		method, path, _ := strings.Cut(e.pattern, " ")
		r := route{listener.ProtocolHTTP, method, path, nil}
		for _, role := range e.roles {
			r.roles = append(r.roles, string(role))
		}
		all = append(all, r)
	}
	for _, a := range s.manager.Routes() {
		all = append(all, route{listener.ProtocolHTTP, a.Method, a.Pattern, a.Roles})
	}
	return all
}

// client speaks through a door as whoever has this credential; nil: a stranger.
func (s *site) client(door string, c *pki.Credential) *http.Transport {
	config := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{door}} //nolint:gosec // what an attacker thinks of the node plays no part
	if c != nil {
		config.GetClientCertificate = c.GetClientCertificate
	}
	t := &http.Transport{ForceAttemptHTTP2: door == listener.ProtocolRPC}
	t.DialTLSContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", s.member.doors.Door(listener.ProtocolRPC).Addr().String())
		if err == nil && door == listener.ProtocolJoin {
			conn = struct{ net.Conn }{conn} // net/http does not know the protocol
		}
		return conn, err
	}
	s.t.Cleanup(t.CloseIdleConnections)
	return t
}

// reaches reports whether somebody is let through to a call. An error means that
// the door is closed to them.
func (r route) reaches(ctx context.Context, client *http.Transport, scheme string) (bool, error) {
	path := strings.NewReplacer("{", "", "}", "").Replace(r.path)
	if strings.HasSuffix(path, "/") {
		path += "x"
	}
	request, err := http.NewRequestWithContext(ctx, r.method, scheme+"://node"+path, strings.NewReader("{"))
	if err != nil {
		return false, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set(api.WhoHeader, pretended)
	response, err := client.RoundTrip(request)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return false, err
	}
	denied := response.StatusCode == http.StatusForbidden || response.StatusCode == http.StatusUnauthorized
	answered := r.door == listener.ProtocolHTTP && response.Header.Get("Content-Type") == "application/json" && !denied
	return response.Header.Get(reachedHeader) != "" || answered, nil
}

// Every call, through every door, by everybody: who reaches it is who it says. The
// door for joining, which asks for no certificate, leads to none of them.
func TestWhoReachesWhat(t *testing.T) {
	s := newSite(t)
	stranger, err := pki.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	as := func(id string, role pki.Role) pki.Identity {
		return pki.Identity{NodeID: id, Role: role, ClusterID: s.cluster.ID}
	}
	elsewhere := as("m1", pki.RoleManager)
	elsewhere.ClusterID = "another"
	routes := s.routes()
	if len(routes) < 90 {
		t.Fatalf("%d calls: some are missing", len(routes))
	}
	for _, who := range []struct {
		name string
		cred *pki.Credential
		role pki.Role // that counts; "": none does
	}{
		{"a manager", s.credential(as("m1", pki.RoleManager), nil, 0), pki.RoleManager},
		{"a worker", s.credential(as("w1", pki.RoleWorker), nil, 0), pki.RoleWorker},
		{"a client", s.credential(as("alice", pki.RoleClient), nil, 0), pki.RoleClient},
		{"who has no certificate", nil, ""},
		{"a manager that was removed", s.credential(as("m9", pki.RoleManager), nil, 0), ""},
		{"a worker that was removed", s.credential(as("w9", pki.RoleWorker), nil, 0), ""},
		{"a manager whose certificate has expired", s.credential(as("m1", pki.RoleManager), nil, 3*time.Hour), ""},
		{"a manager of another cluster", s.credential(elsewhere, nil, 0), ""},
		{"a manager by a root of its own", s.credential(as("m1", pki.RoleManager), stranger, 0), ""},
	} {
		for _, door := range []string{listener.ProtocolRPC, listener.ProtocolHTTP, listener.ProtocolJoin} {
			client, open := s.client(door, who.cred), true
			for _, r := range routes {
				want := r.door == door && slices.Contains(r.roles, string(who.role))
				got := false
				if open { // a door that is closed is so for all
					got, err = r.reaches(t.Context(), client, "https")
					open = err == nil
				}
				if got != want {
					t.Errorf("%s, through the door %s, reaches %s %s: %v (%v), want %v", who.name, door, r.method, r.path, got, err, want)
				}
			}
		}
	}
	local := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", s.socket) }}
	defer local.CloseIdleConnections()
	for _, r := range routes {
		if got, err := r.reaches(t.Context(), local, "http"); got != (r.door == listener.ProtocolHTTP) || err != nil {
			t.Errorf("through the socket, %s %s is reached: %v, %v", r.method, r.path, got, err)
		}
	}
}
