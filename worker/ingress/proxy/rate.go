package proxy

import (
	"cmp"
	"math"
	"net/http"
	"net/netip"
	"strconv"
	"sync"
	"time"
	"unique"

	"shoal/api/ingress"
)

// maxRateClients is how many clients each generation of a rateLimiter holds.
const maxRateClients = 50_000

type rateKey struct {
	scope  rateScope
	client netip.Prefix
}

// rateScope is the same for the routes that share a limit, in every table.
type rateScope struct {
	route *routeOutcomes
	group unique.Handle[rateGroup]
}

// rateGroup includes the limit, because a route with a higher one would forgive the requests of the others.
type rateGroup struct {
	owner, name string
	rate        ingress.Rate
	burst       int
}

func rateScopeOf(s *Service, r *route) rateScope {
	if r.RateGroup == "" {
		return rateScope{route: r.outcomes}
	}
	return rateScope{group: unique.Make(rateGroup{owner: cmp.Or(s.Stack, s.ID), name: r.RateGroup, rate: r.RateLimit, burst: r.Burst})}
}

// rateLimiter is the generic cell rate algorithm. It keeps one time for each client: when its burst is whole again.
// A client is forgotten only after maxRateClients others have sent requests since its last one.
type rateLimiter struct {
	mu            sync.Mutex
	recent, older map[rateKey]time.Time
}

// checkRate reports whether the client is within the route's limit, and otherwise responds.
func (x *exchange) checkRate() bool {
	r := x.route
	wait := x.proxy.rates.take(rateKey{r.rate, clientNetwork(x.client)}, r.RateLimit, r.Burst, x.startedAt)
	if wait > 0 {
		x.w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(wait.Seconds()))))
		x.refuse(http.StatusTooManyRequests)
	}
	return wait == 0
}

// take counts a request and returns 0, or returns how long the client must wait.
func (l *rateLimiter) take(key rateKey, rate ingress.Rate, burst int, now time.Time) time.Duration {
	const longestBurst = 10 * 365 * 24 * time.Hour // keeps the product from overflowing
	interval := max(1, rate.Period/time.Duration(rate.Requests))
	extraRequests := min(int64(cmp.Or(burst, rate.Requests)-1), int64(longestBurst/interval))
	tolerance := time.Duration(extraRequests) * interval
	l.mu.Lock()
	defer l.mu.Unlock()
	wholeAt, isRecent := l.recent[key]
	if !isRecent {
		wholeAt = l.older[key]
	}
	if !isRecent && (l.recent == nil || len(l.recent) >= maxRateClients) {
		l.older = l.recent
		l.recent = map[rateKey]time.Time{}
	}
	debt := min(max(0, wholeAt.Sub(now)), tolerance+interval) // more is left from a stricter limit
	wait := max(0, debt-tolerance)
	if wait == 0 {
		debt += interval
	}
	l.recent[key] = now.Add(debt)
	return wait
}

// clientNetwork is what one client has to itself: an IPv4 address, or a /64.
func clientNetwork(addr netip.Addr) netip.Prefix {
	return netip.PrefixFrom(addr, min(addr.BitLen(), 64)).Masked()
}
