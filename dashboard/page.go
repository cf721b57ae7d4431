package dashboard

import (
	"net/http"

	"shoal/dashboard/pages"
)

// page serves a page or an action. An error that is caused by a revoked token, or by
// the end of the session during the request, leads to the login page instead.
func (s *Server) page(w http.ResponseWriter, r *http.Request, user *session) {
	ctx := pages.WithSession(r.Context(), pages.Session{Client: user.client, Identity: user.currentIdentity(), CSRF: user.csrf})
	s.pages.ServeHTTP(&errorWriter{ResponseWriter: w, replace: func() bool {
		if user.alive.Err() == nil && user.verify(ctx, s.cfg.Login) {
			return false
		}
		redirectToLogin(w, r, http.StatusUnauthorized)
		return true
	}}, r.WithContext(ctx))
}

// errorWriter lets replace respond instead of an error.
type errorWriter struct {
	http.ResponseWriter
	replace  func() bool
	replaced bool
}

func (w *errorWriter) WriteHeader(status int) {
	if w.replaced = status >= http.StatusBadRequest && w.replace(); !w.replaced {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *errorWriter) Write(p []byte) (int, error) {
	if w.replaced {
		return len(p), nil
	}
	return w.ResponseWriter.Write(p)
}
