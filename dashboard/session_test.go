package dashboard

import (
	"context"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/client"
)

func TestSessionsExpire(t *testing.T) {
	for tokenTTL, want := range map[time.Duration]time.Duration{0: sessionLifetime, time.Hour: time.Hour, 100 * time.Hour: sessionLifetime} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			identity := access.Identity{Name: "ada"}
			if tokenTTL != 0 {
				identity.ExpiresAt = time.Now().Add(tokenTTL)
			}
			user := f.logIn(f.createToken(identity))
			time.Sleep(want - time.Second)
			if !f.loggedIn(user) {
				t.Errorf("token TTL %v: the session ended early", tokenTTL)
			}
			time.Sleep(time.Second)
			synctest.Wait()
			if f.loggedIn(user) || len(f.sessions.byID) != 0 {
				t.Errorf("token TTL %v: the session remains after %v", tokenTTL, want)
			}
		})
	}
}

func TestRevocationEndsSessionButOutageDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		token := f.createToken(access.Identity{Name: "ada"})
		user := f.logIn(token)
		stream, done, _ := user.beginRequest(t.Context())
		defer done()
		f.setOutage(errdefs.ErrUnavailable)
		time.Sleep(verifyInterval)
		if !f.loggedIn(user) || user.currentIdentity().Name != "ada" {
			t.Error("an outage ended the session")
		}
		f.setOutage(nil)
		f.revoke(token)
		time.Sleep(verifyInterval)
		if f.loggedIn(user) {
			t.Error("the session outlived its token")
		}
		if synctest.Wait(); stream.Err() == nil {
			t.Error("an open request was not cancelled")
		}
	})
}

func TestRefusedPageRevealsRevocationAtOnce(t *testing.T) {
	f := newFixture(t)
	token := f.createToken(access.Identity{Name: "ada"})
	user := f.logIn(token)
	expect(t, f.send(user, request(http.MethodGet, "/refused", nil)), http.StatusForbidden, "page")
	f.revoke(token)
	w := f.send(user, request(http.MethodGet, "/refused", nil, "HX-Request", "true"))
	if w.Header().Get("HX-Redirect") != "/login" || w.Body.Len() > 0 || f.loggedIn(user) {
		t.Errorf("got %d %q, want a redirect and the end of the session", w.Code, w.Body)
	}
}

func TestPageThatOutlastsItsSessionLeadsToLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		if w := f.send(f.newUser("ada"), request(http.MethodGet, "/slow", nil)); w.Header().Get("Location") != "/login#/slow" {
			t.Errorf("got %d %q, want a redirect", w.Code, w.Body)
		}
	})
}

// endingLogin ends a session while its credential is verified, as a logout in another tab can.
type endingLogin struct {
	Login
	user *session
}

func (l endingLogin) identify(ctx context.Context, api *client.Client) (access.Identity, error) {
	l.user.end()
	return l.Login.identify(ctx, api)
}

func TestPollDuringALogoutLeadsToLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		user := f.newUser("operator")
		f.cfg.Login = endingLogin{f.cfg.Login, user}
		time.Sleep(verifyInterval)
		w := f.send(user, request(http.MethodGet, "/", nil, "HX-Request", "true"))
		if w.Code != http.StatusUnauthorized || w.Header().Get("HX-Redirect") != "/login" {
			t.Errorf("got %d %q, want a redirect to the login page", w.Code, w.Body)
		}
	})
}

func TestLogout(t *testing.T) {
	f := newFixture(t)
	user, other := f.newUser("ada"), f.newUser("ada")
	w := f.send(user, request(http.MethodPost, "/logout", nil, "X-CSRF-Token", user.csrf))
	if cookie, err := http.ParseSetCookie(w.Header().Get("Set-Cookie")); err != nil || cookie.MaxAge >= 0 || w.Header().Get("Location") != "/login" {
		t.Errorf("got %v, want a deleted cookie and a redirect", w.Header())
	}
	if f.loggedIn(user) || !f.loggedIn(other) {
		t.Error("logout must end this session and no other")
	}
}

func TestLoginReplacesSession(t *testing.T) {
	f := newFixture(t)
	first := f.newUser("ada")
	second := f.sessionFrom(f.send(first, loginRequest(f.createToken(access.Identity{Name: "bob"}))))
	if f.loggedIn(first) || !f.loggedIn(second) {
		t.Error("only the new session must remain")
	}
}

func TestCookieFromAnotherPortDoesNotHideSession(t *testing.T) {
	f := newFixture(t)
	expect(t, f.send(f.newUser("ada"), request(http.MethodGet, "/", nil, "Cookie", "__Host-shoal-session-9443=junk")), http.StatusOK, "page")
}

func TestSessionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newSessions()
		defer all.close()
		start := func(name string) *session {
			time.Sleep(time.Second)
			s, err := all.start(nil, func() {}, access.Identity{Name: name})
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		oldest, firstOfBob := start("ada"), start("bob")
		for range maxSessions {
			start("bob")
		}
		if synctest.Wait(); all.find(oldest.id) == nil || all.find(firstOfBob.id) != nil || len(all.byID) != maxSessionsPerUser+1 {
			t.Errorf("one user's logins left %d sessions, or ended the wrong ones", len(all.byID))
		}
		for i := range maxSessions {
			start(strconv.Itoa(i))
		}
		if synctest.Wait(); all.find(oldest.id) != nil || len(all.byID) != maxSessions {
			t.Errorf("%d sessions, want the newest %d", len(all.byID), maxSessions)
		}
	})
}

func TestRequestsOfASessionAreBounded(t *testing.T) {
	f := newFixture(t)
	user := f.newUser("ada")
	var finish []func()
	for range maxRequests {
		_, done, _ := user.beginRequest(t.Context())
		finish = append(finish, done)
	}
	expect(t, f.send(user, request(http.MethodGet, "/", nil)), http.StatusTooManyRequests, "close some tabs")
	for _, done := range finish {
		done()
	}
	if !f.loggedIn(user) {
		t.Error("finished requests still count")
	}
}
