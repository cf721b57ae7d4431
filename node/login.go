package node

import (
	"fmt"
	"net/http"
	"net/netip"
	"time"

	"shoal/internal/limit"
	"shoal/internal/net/httperr"
)

const (
	// loginsPerMinute is for each address. It has room for several device flows, which poll, and for the jobs behind one NAT.
	loginsPerMinute = 120
	maxLoginBytes   = 64 << 10
)

// limitedLogin passes the requests that need no credential to the leader. The dashboard, which has no TLS here, limits its own.
func (n *Node) limitedLogin() http.HandlerFunc {
	requests := limit.NewFailures(loginsPerMinute, 0)
	return func(w http.ResponseWriter, r *http.Request) {
		if remote, err := netip.ParseAddrPort(r.RemoteAddr); err == nil && r.TLS != nil {
			if requests.UsedUp(remote.Addr(), time.Now()) {
				w.Header().Set("Retry-After", "60")
				httperr.WriteStatus(w, http.StatusTooManyRequests, fmt.Errorf("more than %d login requests in a minute: try again later", loginsPerMinute))
				return
			}
			requests.Count(remote.Addr(), time.Now())
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxLoginBytes)
		n.cluster(w, r)
	}
}
