package dashboard

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/dashboard/pages"
)

const (
	callbackPath = "/login/callback"
	// flowTime is how long a user may stay at the provider.
	flowTime = 15 * time.Minute
	// optionsTimeout keeps the login page quick without a leader.
	optionsTimeout = time.Second
)

// pendingLogin is the content of the cookie with which a browser returns from the provider.
type pendingLogin struct {
	access.CodeFlow
	Next string
}

// withAnonymous calls the cluster without a credential.
func withAnonymous[T any](s *Server, call func(*client.Client) (T, error)) (zero T, _ error) {
	login, takesTokens := s.cfg.Login.(TokenLogin)
	if !takesTokens {
		return zero, errdefs.ErrNotFound.WithMessage("this dashboard has no providers")
	}
	api, err := client.New(client.Config{Dial: login.Dial, UserAgent: userAgent})
	if err != nil {
		return zero, err
	}
	defer api.Close() //nolint:errcheck // only idle connections are left
	return call(api)
}

// providers returns the names of those for people, or none if the cluster does not respond.
func (s *Server) providers(ctx context.Context) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, optionsTimeout)
	defer cancel()
	options, _ := withAnonymous(s, func(api *client.Client) ([]access.LoginOption, error) { return api.LoginOptions(ctx) }) // tokens still work
	for _, option := range slices.DeleteFunc(options, func(o access.LoginOption) bool { return o.Type.IsCI() }) {
		names = append(names, option.Name)
	}
	return names
}

// flowCookie is Lax, because the browser returns from another site.
func flowCookie(r *http.Request, value string, lifetime time.Duration) *http.Cookie {
	cookie := sessionCookie(r, value)
	cookie.Name += "-login"
	cookie.SameSite = http.SameSiteLaxMode
	cookie.MaxAge = int(lifetime.Seconds())
	return cookie
}

// startProviderLogin is reached by a link, because forms may only lead to this server.
func (s *Server) startProviderLogin(w http.ResponseWriter, r *http.Request) {
	refund, isAllowed := s.takeAttempt(w, r)
	if !isAllowed {
		return
	}
	pending := pendingLogin{access.NewCodeFlow(r.PathValue("provider"), requestOrigin(r)+callbackPath), localPage(r.URL.Query().Get("next"))}
	prompt, err := withAnonymous(s, func(api *client.Client) (access.LoginPrompt, error) {
		return api.StartLogin(r.Context(), pending.Start())
	})
	if err != nil {
		s.refuseProviderLogin(w, r, err)
		return
	}
	refund()
	encoded, _ := json.Marshal(pending) // strings always encode
	http.SetCookie(w, flowCookie(r, base64.RawURLEncoding.EncodeToString(encoded), flowTime))
	http.Redirect(w, r, prompt.URL, http.StatusSeeOther)
}

// finishProviderLogin ends with a page. After a redirect, the browser would not send the session's cookie, which is Strict.
func (s *Server) finishProviderLogin(w http.ResponseWriter, r *http.Request) {
	refund, isAllowed := s.takeAttempt(w, r)
	if !isAllowed {
		return
	}
	pending := pendingLoginOf(r)
	request, err := pending.Finish(r.URL.Query())
	if err != nil {
		s.refuseProviderLogin(w, r, errdefs.ErrUnauthenticated.WithMessage(err.Error()))
		return
	}
	http.SetCookie(w, flowCookie(r, "", -time.Second))
	response, err := withAnonymous(s, func(api *client.Client) (access.LoginResponse, error) { return api.Login(r.Context(), request) })
	var user *session
	if err == nil {
		user, err = s.startSession(r.Context(), response.Token)
	}
	if err != nil {
		s.refuseProviderLogin(w, r, err)
		return
	}
	refund()
	s.setSession(w, r, user)
	s.showLoginForm(w, r, http.StatusOK, pages.LoginForm{Continue: cmp.Or(localPage(pending.Next), "/")})
}

// pendingLoginOf returns the zero value unless the request has the cookie of its flow.
func pendingLoginOf(r *http.Request) pendingLogin {
	for _, cookie := range r.CookiesNamed(flowCookie(r, "", 0).Name) {
		var pending pendingLogin
		encoded, err := base64.RawURLEncoding.DecodeString(cookie.Value)
		if err == nil && json.Unmarshal(encoded, &pending) == nil && sameSecret(pending.State, r.URL.Query().Get("state")) {
			return pending
		}
	}
	return pendingLogin{}
}

func (s *Server) refuseProviderLogin(w http.ResponseWriter, r *http.Request, err error) {
	status := http.StatusServiceUnavailable
	switch {
	case errdefs.IsUnauthorized(err):
		status = http.StatusUnauthorized
	case errdefs.IsPermissionDenied(err):
		status = http.StatusForbidden
	case errdefs.IsNotFound(err):
		status = http.StatusNotFound
	}
	s.cfg.Log.Warn("dashboard login failed", "address", r.RemoteAddr, "status", status)
	s.loginPage(w, r, status, "Cannot log in: "+errorText(err))
}
