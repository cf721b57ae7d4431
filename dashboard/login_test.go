package dashboard

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/client"
)

func TestTokenLogin(t *testing.T) {
	f := newFixture(t)
	token := f.createToken(access.Identity{Name: "ada"})
	w := f.send(nil, loginRequest(" "+token+"\n"))
	user := f.sessionFrom(w)
	if got, want := w.Header().Get("Set-Cookie"), "__Host-shoal-session-9443="+user.id+"; Path=/; HttpOnly; Secure; SameSite=Strict"; got != want {
		t.Errorf("cookie %q, want %q", got, want)
	}
	if !f.loggedIn(user) || user.currentIdentity().Name != "ada" {
		t.Errorf("not logged in as ada: %+v", user.currentIdentity())
	}
	mistyped := token + "x"
	refused := f.send(nil, loginRequest(mistyped))
	if shown := fmt.Sprint(w.Header(), w.Body, refused.Body, f.log.String()); strings.Contains(shown, token) {
		t.Errorf("the token is in a response or the log: %s", shown)
	}
}

func TestRefusedLogins(t *testing.T) {
	f := newFixture(t)
	for _, token := range []string{"", "guess", "a\r\nb", wellFormedToken(99)} {
		expect(t, f.send(nil, loginRequest(token)), http.StatusUnauthorized, "invalid, expired or revoked")
	}
	token := f.createToken(access.Identity{Name: "ada"})
	expect(t, f.send(nil, request(http.MethodGet, "/login?token="+token, nil)), http.StatusOK, "login {Error: Local:false Ended:false Next: Continue:}")
	expect(t, f.send(nil, request(http.MethodPost, "/login?token="+token, nil)), http.StatusUnauthorized, "invalid")
	for _, outage := range []error{errdefs.ErrUnavailable.WithMessage("not a manager"), errdefs.ErrNotFound.WithMessage("no route")} {
		f.setOutage(outage)
		expect(t, f.send(nil, loginRequest(token)), http.StatusServiceUnavailable, "Cannot log in: "+outage.Error())
	}
	if n := len(f.sessions.byID); n != 0 {
		t.Errorf("%d sessions were created", n)
	}
}

func TestLoginReturnsOnlyToLocalPages(t *testing.T) {
	f := newFixture(t)
	token := f.createToken(access.Identity{Name: "ada"})
	submit := func(token, next string) *http.Request {
		return request(http.MethodPost, "/login", url.Values{"token": {token}, "next": {next}})
	}
	for next, want := range map[string]string{
		"/stacks/a%2Fb/history?revision=2": "/stacks/a%2Fb/history?revision=2",
		"":                                 "/", "nodes": "/", "https://other.example/": "/", "//other.example": "/",
		`/\other.example`: "/", "/\t/other.example": "/", "/#/../\t/other.example": "/",
	} {
		if got := f.send(nil, submit(token, next)).Header().Get("Location"); got != want {
			t.Errorf("%q leads to %q, want %q", next, got, want)
		}
	}
	expect(t, f.send(nil, submit("typo", "/nodes")), http.StatusUnauthorized, "Next:/nodes")
}

func TestLoginPageReportsAnEndedSession(t *testing.T) {
	f := newFixture(t)
	user := f.newUser("ada")
	expect(t, f.send(user, request(http.MethodGet, "/login", nil)), http.StatusOK, "Ended:false")
	user.end()
	expect(t, f.send(user, request(http.MethodGet, "/login", nil)), http.StatusOK, "Ended:true")
}

// useLink switches the fixture to a login link, and returns that.
func (f *fixture) useLink() string {
	f.t.Helper()
	api, err := client.New(client.Config{Dial: f.pipe.Dial, Token: f.createToken(access.Identity{Name: "ci", Role: access.Deployer})})
	if err != nil {
		f.t.Fatal(err)
	}
	login := NewLinkLogin(api)
	f.cfg.Login = login
	return login.Link(&net.TCPAddr{IP: net.IPv6loopback, Port: 8080})
}

func TestLinkLogin(t *testing.T) {
	f := newFixture(t)
	link := f.useLink()
	w := f.send(nil, request(http.MethodGet, link, nil))
	if got, want := w.Header().Get("Set-Cookie"), "shoal-session-8080="+f.sessionFrom(w).id+"; Path=/; HttpOnly; SameSite=Strict"; got != want {
		t.Errorf("cookie %q, want %q", got, want)
	}
	expect(t, f.send(nil, request(http.MethodGet, "/login", nil)), http.StatusOK, "Local:true")
	for _, wrong := range []string{link + "x", "/login?token=", "/login?token=" + wellFormedToken(1)} {
		expect(t, f.send(nil, request(http.MethodGet, wrong, nil)), http.StatusUnauthorized, "link is not valid")
	}
}

func TestLinkLoginWithoutWhoami(t *testing.T) {
	for outage, want := range map[error]access.Role{
		nil: access.Deployer, errdefs.ErrNotFound: access.Admin, errdefs.ErrUnavailable: access.Viewer, errdefs.ErrUnauthenticated: access.Viewer,
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.setOutage(outage)
			user := f.sessionFrom(f.send(nil, request(http.MethodGet, f.useLink(), nil)))
			if got := user.currentIdentity().Role; got != want {
				t.Errorf("whoami fails with %v: role %s, want %s", outage, got, want)
			}
			f.setOutage(nil)
			time.Sleep(verifyInterval)
			if !f.loggedIn(user) || user.currentIdentity().Role != access.Deployer {
				t.Errorf("after %v: identity %+v", outage, user.currentIdentity())
			}
		})
	}
}

func TestLoginRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		token := f.createToken(access.Identity{Name: "ada"})
		status := func(addr, token string) int {
			r := loginRequest(token)
			r.RemoteAddr = addr
			return f.send(nil, r).Code
		}
		for range 2 * maxFailedLogins {
			f.logIn(token) // successful logins do not count
		}
		var checked atomic.Int32
		var guesses sync.WaitGroup
		for i := range 5 * maxFailedLogins {
			guesses.Go(func() {
				if status(fmt.Sprintf("[2001:db8::%d]:%d", i, 1000+i), wellFormedToken(99)) == http.StatusUnauthorized {
					checked.Add(1)
				}
			})
		}
		guesses.Wait()
		if n := checked.Load(); n != maxFailedLogins {
			t.Errorf("%d concurrent guesses were checked, want %d", n, maxFailedLogins)
		}
		if same, other := status("[2001:db8::1]:1", token), status("[2001:db8:1::1]:1", token); same != 429 || other != 303 {
			t.Errorf("a valid token: %d from the same network, %d from another; want 429 and 303", same, other)
		}
		time.Sleep(time.Minute)
		if got := status("[2001:db8::1]:1", token); got != http.StatusSeeOther {
			t.Errorf("a minute later: status %d", got)
		}
	})
}

func TestAttemptsAreBounded(t *testing.T) {
	var a attempts
	allowed := 0
	for i := range 2 * maxAddresses {
		if _, ok := a.take(fmt.Sprintf("[2001:db8:%x::1]:1", i)); ok {
			allowed++
		}
	}
	if len(a.counts) > maxAddresses+1 || allowed != maxAddresses+maxFailedLogins {
		t.Errorf("%d addresses are stored and %d attempts allowed", len(a.counts), allowed)
	}
}

func TestLogoutRevokesOnlyTheTokenOfAProvidersLogin(t *testing.T) {
	for provider, want := range map[string]bool{"company": true, "": false} {
		f := newFixture(t)
		identity := access.Identity{Name: "ada"}
		identity.Login.Provider = provider
		token := f.createToken(identity)
		var isRevoked atomic.Bool
		f.daemon.HandleFunc("DELETE /shoal/v1/login", func(_ http.ResponseWriter, r *http.Request) {
			isRevoked.Store(r.Header.Get("Authorization") == "Bearer "+token)
		})
		user := f.logIn(token)
		f.send(user, request(http.MethodPost, "/logout", nil, "X-CSRF-Token", user.csrf))
		if f.loggedIn(user) || isRevoked.Load() != want {
			t.Errorf("provider %q: logged in %t, revoked %t", provider, f.loggedIn(user), isRevoked.Load())
		}
	}
}
