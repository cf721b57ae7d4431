package listener

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"

	"shoal/internal/limit"
)

type connectionKey struct{}

// TrackConnections configures a server of the cluster port for Identified.
func TrackConnections(s *http.Server) {
	s.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		if t, ok := conn.(*tls.Conn); ok {
			conn = t.NetConn()
		}
		return context.WithValue(ctx, connectionKey{}, conn)
	}
}

// RequireIdentity closes a connection without a certificate after its first response,
// unless Identified is called for the request.
func RequireIdentity(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && len(r.TLS.PeerCertificates) == 0 {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// Identified counts the connection of a request against a caller instead of its address.
// It reports false if that caller has too many connections.
func Identified(w http.ResponseWriter, r *http.Request, caller string) bool {
	conn, ok := r.Context().Value(connectionKey{}).(*limit.Connection)
	if ok && !conn.Known(caller) {
		return false
	}
	w.Header().Del("Connection")
	return true
}
