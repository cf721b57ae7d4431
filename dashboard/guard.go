package dashboard

import (
	"crypto/subtle"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"
)

// setSecurityHeaders omits Strict-Transport-Security, which would also apply to the
// services that are published on other ports of this host.
func setSecurityHeaders(h http.Header, path string) {
	styles := "'self'"
	if strings.HasSuffix(path, "/terminal") {
		styles += " 'unsafe-inline'" // xterm creates style elements
	}
	h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src "+styles+
		"; img-src 'self' data:; connect-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'")
	h.Set("Cache-Control", "no-store")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "same-origin") // with no-referrer, forms would send "Origin: null"
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
}

// allowsHost prevents DNS rebinding, which needs a name that the attacker controls. The
// port is not checked, so that tunnels and proxies work.
func (s *Server) allowsHost(host string) bool {
	name := strings.TrimSuffix(strings.ToLower((&url.URL{Host: host}).Hostname()), ".")
	if _, err := netip.ParseAddr(name); err == nil || name == "localhost" {
		return true
	}
	return name != "" && s.cfg.KnownHost != nil && s.cfg.KnownHost(name)
}

// isCrossOrigin reports whether a page of another origin sent the request, other than by
// a link. SameSite cookies are not enough: other ports of this host are the same site.
func isCrossOrigin(r *http.Request) bool {
	if sender := r.Header.Get("Origin"); sender != "" && !strings.EqualFold(sender, requestOrigin(r)) {
		return true
	}
	switch r.Header.Get("Sec-Fetch-Site") {
	case "", "none", "same-origin":
		return false
	}
	return r.Method != http.MethodGet || r.Header.Get("Sec-Fetch-Dest") != "document"
}

// requestOrigin returns the scheme and host under which a request has reached this server.
func requestOrigin(r *http.Request) string {
	if r.TLS != nil {
		return "https://" + r.Host
	}
	return "http://" + r.Host
}

// parseForm reads a form of limited size within a limited time. It responds to errors.
func parseForm(w http.ResponseWriter, r *http.Request) bool {
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Now().Add(readTimeout)) // supported by HTTP/1 and HTTP/2
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	if err := r.ParseForm(); err != nil {
		http.Error(w, "invalid form: "+err.Error(), http.StatusBadRequest)
		return false
	}
	_ = control.SetReadDeadline(time.Time{}) // otherwise it would cancel slow actions
	return true
}

// checkCSRF requires the session's token in requests that can change something. It responds to errors.
func checkCSRF(w http.ResponseWriter, r *http.Request, user *session) bool {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return true
	}
	if !parseForm(w, r) {
		return false
	}
	if !sameSecret(r.Header.Get("X-CSRF-Token"), user.csrf) && !sameSecret(r.PostForm.Get("csrf"), user.csrf) {
		http.Error(w, invalidCSRF, http.StatusForbidden)
		return false
	}
	return true
}

const invalidCSRF = "invalid CSRF token; reload the page"

func sameSecret(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }
