package node

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/route"
	"shoal/internal/net/httperr"
	"shoal/internal/net/pki"
	"shoal/manager/authz"
	"shoal/node/listener"
)

func (s *site) connect(c client.Config) *client.Client {
	s.t.Helper()
	api, err := client.New(c)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { api.Close() })
	return api
}

func (s *site) admin() *client.Client {
	return s.connect(client.Config{Host: "unix://" + s.leader.cfg.Socket})
}

func (s *site) issue(r access.CreateRequest) access.CreateResponse {
	s.t.Helper()
	created, err := s.admin().CreateToken(s.t.Context(), r)
	if err != nil {
		s.t.Fatal(err)
	}
	return created
}

// user returns a client with a new token that connects to the follower.
func (s *site) user(name string, rights access.Rights) *client.Client {
	return s.connect(client.Config{Host: "tcp://" + s.follower.cfg.ListenAddr, Token: s.issue(access.CreateRequest{Name: name, Rights: rights}).Token})
}

func (s *site) userCertificate(name string, rights access.Rights) *pki.Credential {
	s.t.Helper()
	key, csr, err := pki.NewKeyAndCSR()
	if err != nil {
		s.t.Fatal(err)
	}
	created := s.issue(access.CreateRequest{Name: name, Rights: rights, CSR: csr})
	c, err := pki.NewCredential("", nil, key, created.Certificate, created.RootCert)
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

type bearer struct {
	http.RoundTripper
	token string
}

func (b bearer) RoundTrip(r *http.Request) (*http.Response, error) {
	r.Header.Set("Authorization", "Bearer "+b.token)
	return b.RoundTripper.RoundTrip(r)
}

func TestEveryRouteWithEveryUserRole(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var all sync.WaitGroup
	defer all.Wait()
	anyStack := []string{"*"} // matches the names in the test's paths
	for name, user := range map[string]struct {
		rights access.Rights
		role   route.Role
	}{
		"viewer":          {access.Rights{Role: access.Viewer}, route.Viewer},
		"scoped-viewer":   {access.Rights{Role: access.Viewer, Stacks: anyStack}, route.Viewer},
		"deployer":        {access.Rights{Role: access.Deployer}, route.Deployer},
		"scoped-deployer": {access.Rights{Role: access.Deployer, Stacks: anyStack}, route.Deployer},
		"builder":         {access.Rights{Role: access.Deployer, Grants: []access.Grant{access.Engine}}, route.EngineUser},
		"scoped-admin":    {access.Rights{Role: access.Admin, Stacks: anyStack}, route.Deployer},
		"admin":           {access.Rights{Role: access.Admin}, route.Client},
	} {
		for via, n := range map[string]*Node{"leader": s.leader, "follower": s.follower} {
			name, addr := name+"-"+via, n.cfg.ListenAddr
			token, cert := s.issue(access.CreateRequest{Name: name, Rights: user.rights}).Token, s.userCertificate(name+"-cert", user.rights)
			all.Go(func() {
				s.check(name+", token", bearer{s.client("tcp", addr, listener.ProtocolHTTP, nil), token}, route.API, user.role)
			})
			all.Go(func() {
				s.check(name+", certificate", s.client("tcp", addr, listener.ProtocolHTTP, cert), route.API, user.role)
			})
			s.check(name+", token, RPC", bearer{s.client("tcp", addr, listener.ProtocolRPC, nil), token}, route.RPC, "")
			s.check(name+", certificate, RPC", s.client("tcp", addr, listener.ProtocolRPC, cert), route.RPC, "")
		}
	}
}

func TestARetriedRequestReplacesItsToken(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	ctx := client.WithRequestID(t.Context(), "retried")
	request := access.CreateRequest{Name: "ci", Role: access.Viewer}
	lost, errLost := s.admin().CreateToken(ctx, request)
	received, errReceived := s.admin().CreateToken(ctx, request)
	if errLost != nil || errReceived != nil {
		t.Fatal(errLost, errReceived)
	}
	for token, isValid := range map[string]bool{lost.Token: false, received.Token: true} {
		user := s.connect(client.Config{Host: "tcp://" + s.leader.cfg.ListenAddr, Token: token})
		if _, err := user.ListServices(t.Context(), swarm.ServiceListOptions{}); (err == nil) != isValid {
			t.Errorf("valid: %v, but got %v", isValid, err)
		}
	}
	if lost.ID == received.ID {
		t.Error("the ID was reused, so a replaced certificate would stay valid")
	}
	other := request
	other.Role = access.Admin
	if _, err := s.admin().CreateToken(ctx, other); !errdefs.IsConflict(err) {
		t.Errorf("another request with the same ID: %v", err)
	}
	if err := s.admin().RemoveToken(t.Context(), "ci"); err != nil {
		t.Fatal(err)
	}
	if _, err := s.admin().CreateToken(ctx, request); !errdefs.IsConflict(err) {
		t.Errorf("a retry after the revocation: %v", err)
	}
}

func TestTokenLifecycle(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), t.Context()
	admin, viewer := s.admin(), access.Rights{Role: access.Viewer}
	created := s.issue(access.CreateRequest{Name: "ci", Rights: viewer})
	for c := range s.leader.member.manager().View().Credentials() {
		if stored, _ := json.Marshal(c); strings.Contains(string(stored), created.Token[len(created.Token)-25:]) {
			t.Errorf("the secret is stored: %s", stored)
		}
	}
	if _, err := admin.CreateToken(ctx, access.CreateRequest{Name: "ci", Rights: viewer}); !errdefs.IsConflict(err) {
		t.Errorf("second token of one name: %v", err)
	}
	hosts := []string{"tcp://" + s.leader.cfg.ListenAddr, "tcp://" + s.follower.cfg.ListenAddr, "unix://" + s.follower.cfg.Socket}
	for _, host := range hosts {
		api := s.connect(client.Config{Host: host, Token: created.Token})
		if _, err := api.ListServices(ctx, swarm.ServiceListOptions{}); err != nil {
			t.Errorf("%s: %v", host, err)
		}
		if _, err := api.ListTokens(ctx); !errdefs.IsPermissionDenied(err) {
			t.Errorf("%s: a viewer lists tokens: %v", host, err)
		}
	}
	if err := admin.RemoveToken(ctx, "ci"); err != nil {
		t.Fatal(err)
	}
	expired := s.issue(access.CreateRequest{Name: "ci", Rights: viewer, TTL: time.Nanosecond})
	for _, host := range hosts {
		for _, token := range []string{created.Token, expired.Token} {
			api := s.connect(client.Config{Host: host, Token: token})
			_, listErr := api.ListServices(ctx, swarm.ServiceListOptions{})
			if localErr := api.Livez(ctx); !errdefs.IsUnauthorized(listErr) || !errdefs.IsUnauthorized(localErr) {
				t.Errorf("%s accepts a revoked or expired token: %v, %v", host, listErr, localErr)
			}
		}
	}
	s.issue(access.CreateRequest{Name: "ci", Rights: viewer}) // replaces the expired one
	root := s.user("root", access.Rights{Role: access.Admin})
	if err := root.RemoveToken(ctx, "root"); err != nil {
		t.Errorf("revoking one's own token: %v", err)
	}
	audit, err := admin.Audit(ctx, 1)
	if err != nil || audit[0].Who != "token root (admin)" {
		t.Errorf("audit log: %+v, %v", audit, err)
	}
}

func TestPeersThatOfferBothHTTPVersions(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	node := s.follower.member.credential.Load()
	for want, config := range map[string]*tls.Config{
		listener.ProtocolHTTP: {InsecureSkipVerify: true}, //nolint:gosec // only the server's choice is tested
		listener.ProtocolRPC:  pki.ClientTLS(pki.Client{Credential: node}),
	} {
		config.NextProtos = []string{listener.ProtocolRPC, listener.ProtocolHTTP}
		conn, err := (&tls.Dialer{Config: config}).DialContext(t.Context(), "tcp", s.leader.cfg.ListenAddr)
		if err != nil {
			t.Fatal(err)
		}
		if secure, ok := conn.(*tls.Conn); !ok || secure.ConnectionState().NegotiatedProtocol != want {
			t.Errorf("the listener did not select %s", want)
		}
		conn.Close()
	}
}

func TestRevocationEndsStreams(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	token := s.issue(access.CreateRequest{Name: "ci", Role: access.Viewer}).Token
	stream := s.follower.authenticator().Wrap(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusOK)
		if r.Header.Get("Authorization") != "" {
			t.Error("the token reached the handler")
		}
		if err := s.admin().RemoveToken(t.Context(), "ci"); err != nil {
			t.Error(err)
			return
		}
		<-r.Context().Done()
	}))
	defer func() {
		if err, _ := recover().(error); !errors.Is(err, http.ErrAbortHandler) {
			t.Errorf("the stream ended with %v", err)
		}
	}()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/events", nil)
	r.Header.Set("Authorization", "Bearer "+token)
	stream.ServeHTTP(httptest.NewRecorder(), r)
}

// A follower can learn of a revocation while it forwards the next request.
func TestRevocationDuringARequestIsReported(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	nothing := func(http.ResponseWriter) {}
	refuse := func(w http.ResponseWriter) { httperr.Write(w, authz.ErrRevoked) }
	respond := func(w http.ResponseWriter) { http.Error(w, "late response", http.StatusBadGateway) }
	for name, test := range map[string]struct {
		method        string
		before, after func(http.ResponseWriter)
		want          int
	}{
		"no response":           {http.MethodGet, nothing, nothing, http.StatusUnauthorized},
		"late response":         {http.MethodGet, nothing, respond, http.StatusUnauthorized},
		"write":                 {http.MethodPost, nothing, respond, http.StatusGatewayTimeout},
		"refused by the leader": {http.MethodPost, refuse, nothing, http.StatusUnauthorized},
	} {
		token := s.issue(access.CreateRequest{Name: "ci", Role: access.Viewer}).Token
		handler := s.leader.authenticator().Wrap(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			test.before(w)
			if err := s.admin().RemoveToken(t.Context(), "ci"); err != nil {
				t.Fatal(err)
			}
			<-r.Context().Done()
			test.after(w)
		}))
		r := httptest.NewRequestWithContext(t.Context(), test.method, "/services", nil)
		r.Header.Set("Authorization", "Bearer "+token)
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		hasOnlyTheReason := json.Valid(w.Body.Bytes()) && strings.Contains(w.Body.String(), "revoked")
		if w.Code != test.want || !hasOnlyTheReason {
			t.Errorf("%s: got %d %s, want %d and the reason", name, w.Code, w.Body, test.want)
		}
	}
}

func TestBearerTokensOnTheSocket(t *testing.T) {
	n := testNode(t)
	for header, want := range map[string]int{"Bearer of-a-proxy": http.StatusOK, "bearer " + pki.UserTokenPrefix + "truncated": http.StatusUnauthorized} {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(authz.WithCaller(t.Context(), authz.Caller{Role: route.Local}), http.MethodGet, "/shoal/v1/whoami", nil)
		r.Header.Set("Authorization", header)
		if n.api.ServeHTTP(w, r); w.Code != want {
			t.Errorf("%s: status %d, want %d", header, w.Code, want)
		}
	}
}
