package dashboard

import (
	"net/http"

	"shoal/node/dashboard/pages"
)

// page serves a page or an action. A refusal may be the first sign of a revoked token,
// and then leads to the login page instead.
func (s *Server) page(w http.ResponseWriter, r *http.Request, user *session) {
	ctx := pages.WithSession(r.Context(), pages.Session{Client: user.client, Identity: user.currentIdentity(), CSRF: user.csrf})
	s.pages.ServeHTTP(&refusalWriter{ResponseWriter: w, replace: func() bool {
		if user.verify(ctx, s.cfg.Login) {
			return false
		}
		redirectToLogin(w, r, http.StatusUnauthorized)
		return true
	}}, r.WithContext(ctx))
}

// refusalWriter lets replace respond instead of a status 401 or 403.
type refusalWriter struct {
	http.ResponseWriter
	replace  func() bool
	replaced bool
}

func (w *refusalWriter) WriteHeader(status int) {
	if w.replaced = (status == http.StatusUnauthorized || status == http.StatusForbidden) && w.replace(); !w.replaced {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *refusalWriter) Write(p []byte) (int, error) {
	if w.replaced {
		return len(p), nil
	}
	return w.ResponseWriter.Write(p)
}
