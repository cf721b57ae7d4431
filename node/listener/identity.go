package listener

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"

	"shoal/internal/limit"
)

// withHTTP1ForClients selects HTTP/1.1 for API clients that also offer h2, such as curl,
// because h2 carries the calls between nodes. Nodes offer both too when they renew a
// certificate. Before any certificate is sent, they differ only in requiring TLS 1.3.
func withHTTP1ForClients(c *tls.Config) *tls.Config {
	both, http1 := c.Clone(), c.Clone()
	http1.NextProtos = []string{ProtocolHTTP}
	both.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Contains(hello.SupportedProtos, ProtocolHTTP) && slices.Contains(hello.SupportedVersions, tls.VersionTLS12) {
			return http1, nil
		}
		return nil, nil
	}
	return both
}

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
