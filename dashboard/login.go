package dashboard

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/dashboard/pages"
)

const loginTimeout = 5 * time.Second

// usesLink reports whether this is the server of `shoal ui`.
func (s *Server) usesLink() bool {
	_, ok := s.cfg.Login.(*LinkLogin)
	return ok
}

// showLogin also handles login links. Access tokens are not accepted in URLs, which
// browsers and proxies record.
func (s *Server) showLogin(w http.ResponseWriter, r *http.Request) {
	if query := r.URL.Query(); s.usesLink() && query.Has("token") {
		s.login(w, r, query.Get("token"))
		return
	}
	ended := len(r.CookiesNamed(cookieName(r))) > 0 && s.sessionOf(r) == nil // a logout deletes the cookie
	s.showLoginForm(w, r, http.StatusOK, pages.LoginForm{Ended: ended})
}

func (s *Server) showLoginForm(w http.ResponseWriter, r *http.Request, status int, form pages.LoginForm) {
	form.Local = s.usesLink()
	var providers []string
	if form.Continue == "" && status != http.StatusTooManyRequests {
		providers = s.providers(r.Context())
	}
	s.pages.LoginWithProviders(w, status, form, providers)
}

func (s *Server) submitLogin(w http.ResponseWriter, r *http.Request) {
	if parseForm(w, r) {
		s.login(w, r, strings.TrimSpace(r.PostForm.Get("token")))
	}
}

func (s *Server) loginPage(w http.ResponseWriter, r *http.Request, status int, message string) {
	s.showLoginForm(w, r, status, pages.LoginForm{Error: message, Next: localPage(r.PostForm.Get("next"))})
}

// takeAttempt responds if the address has none left.
func (s *Server) takeAttempt(w http.ResponseWriter, r *http.Request) (refund func(), ok bool) {
	refund, ok = s.attempts.take(r.RemoteAddr)
	if !ok {
		w.Header().Set("Retry-After", "60")
		s.loginPage(w, r, http.StatusTooManyRequests, "Too many failed logins. Try again in a minute.")
	}
	return refund, ok
}

func (s *Server) login(w http.ResponseWriter, r *http.Request, secret string) {
	refund, ok := s.takeAttempt(w, r)
	if !ok {
		return
	}
	user, err := s.startSession(r.Context(), secret)
	if err != nil {
		s.refuseLogin(w, r, err)
		return
	}
	refund()
	s.setSession(w, r, user)
	http.Redirect(w, r, cmp.Or(localPage(r.PostForm.Get("next")), "/"), http.StatusSeeOther)
}

// setSession replaces the browser's session.
func (s *Server) setSession(w http.ResponseWriter, r *http.Request, user *session) {
	if previous := s.sessionOf(r); previous != nil {
		previous.end()
	}
	s.cfg.Log.Info("dashboard login", "user", user.name, "address", r.RemoteAddr)
	http.SetCookie(w, sessionCookie(r, user.id))
}

func (s *Server) startSession(ctx context.Context, secret string) (*session, error) {
	api, release, err := s.cfg.Login.connect(secret)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	identity, err := s.cfg.Login.identify(ctx, api)
	if err != nil {
		release()
		return nil, err
	}
	return s.sessions.start(api, release, identity)
}

func (s *Server) refuseLogin(w http.ResponseWriter, r *http.Request, err error) {
	status, message := http.StatusUnauthorized, "This token is invalid, expired or revoked."
	switch {
	case !errdefs.IsUnauthorized(err):
		status, message = http.StatusServiceUnavailable, "Cannot log in: "+errorText(err)
	case s.usesLink():
		message = "This link is not valid. Each run of shoal ui prints a new one."
	}
	s.cfg.Log.Warn("dashboard login failed", "address", r.RemoteAddr, "status", status)
	s.loginPage(w, r, status, message)
}

func (s *Server) logout(w http.ResponseWriter, r *http.Request, user *session) {
	if !s.usesLink() && user.currentIdentity().Login.Provider != "" { // a link shares the token of the CLI
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), loginTimeout)
		defer cancel()
		if err := user.client.Logout(ctx); err != nil {
			s.cfg.Log.Warn("dashboard logout did not revoke the token", "user", user.name, "error", err)
		}
	}
	user.end()
	cookie := sessionCookie(r, "")
	cookie.MaxAge = -1
	http.SetCookie(w, cookie)
	redirectToLogin(w, r, http.StatusOK)
}

// authenticated requires a session, and cancels the request when the session ends.
func (s *Server) authenticated(next func(http.ResponseWriter, *http.Request, *session)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user := s.sessionOf(r)
		if user == nil || user.verificationDue() && !user.verify(r.Context(), s.cfg.Login) {
			redirectToLogin(w, r, http.StatusUnauthorized)
			return
		}
		ctx, done, ok := user.beginRequest(r.Context())
		if hasEnded := !ok && user.alive.Err() != nil; hasEnded {
			redirectToLogin(w, r, http.StatusUnauthorized)
			return
		}
		if !ok {
			http.Error(w, "too many concurrent requests in this session; close some tabs", http.StatusTooManyRequests)
			return
		}
		defer done()
		if r = r.WithContext(ctx); checkCSRF(w, r, user) {
			next(w, r, user)
		}
	})
}

// redirectToLogin responds to scripts with scriptStatus, because they would follow a
// redirect and treat the login page as their result.
func redirectToLogin(w http.ResponseWriter, r *http.Request, scriptStatus int) {
	mode := r.Header.Get("Sec-Fetch-Mode")
	script := r.Header.Get("HX-Request") != "" || strings.HasPrefix(r.URL.Path, "/stream/") || mode != "" && mode != "navigate"
	login := "/login"
	if next := localPage(shownPage(r, script)); next != "" && next != "/" {
		login += "#" + next
	}
	if script {
		w.Header().Set("HX-Redirect", login)
		w.WriteHeader(scriptStatus)
		return
	}
	http.Redirect(w, r, login, http.StatusSeeOther)
}

// shownPage returns the page that the user has requested, or that has sent the request.
func shownPage(r *http.Request, script bool) string {
	if !script && r.Method == http.MethodGet {
		return r.URL.RequestURI()
	}
	referrer, err := url.Parse(r.Referer())
	if err != nil || referrer.Host != r.Host || r.URL.Path == "/logout" {
		return ""
	}
	return referrer.RequestURI()
}

// localPage returns target if it is a path on this server, and otherwise "". Browsers read
// "//host" and "/\host" as other sites, and ignore control characters, which Parse refuses
// except in a fragment.
func localPage(target string) string {
	if _, err := url.Parse(target); err != nil || !strings.HasPrefix(target, "/") || strings.HasPrefix(target, "//") || strings.ContainsAny(target, `\#`) {
		return ""
	}
	return target
}

// sessionOf tries every cookie with the right name: a service on another port can add one.
func (s *Server) sessionOf(r *http.Request) *session {
	for _, cookie := range r.CookiesNamed(cookieName(r)) {
		if user := s.sessions.find(cookie.Value); user != nil {
			return user
		}
	}
	return nil
}

// cookieName includes the port, because browsers share cookies between the ports of a
// host and two dashboards would overwrite each other's.
func cookieName(r *http.Request) string {
	name := "shoal-session" + strings.TrimSuffix("-"+(&url.URL{Host: r.Host}).Port(), "-")
	if r.TLS != nil {
		return "__Host-" + name
	}
	return name
}

func sessionCookie(r *http.Request, id string) *http.Cookie {
	return &http.Cookie{Name: cookieName(r), Value: id, Path: "/", HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteStrictMode} //nolint:gosec // plain HTTP is loopback only
}

func errorText(err error) string { return pages.PlainMessage(err.Error()) }
