package dashboard

import (
	"net/netip"
	"sync"
	"time"
)

const (
	maxFailedLogins = 10 // per address and minute
	maxAddresses    = 10_000
)

// attempts limits failed logins. There is no limit across addresses, because it would
// let anybody lock all users out.
type attempts struct {
	mu      sync.Mutex
	resetAt time.Time
	counts  map[netip.Addr]int
}

// take counts an attempt before it is checked, so that concurrent guesses count too. The
// caller refunds an attempt that succeeds.
func (a *attempts) take(remoteAddr string) (refund func(), ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := time.Now(); !now.Before(a.resetAt) {
		a.resetAt, a.counts = now.Add(time.Minute), map[netip.Addr]int{}
	}
	counts, source := a.counts, sourceOf(remoteAddr)
	if _, known := counts[source]; !known && len(counts) >= maxAddresses {
		source = netip.Addr{} // further addresses share one allowance
	}
	if counts[source] >= maxFailedLogins {
		return nil, false
	}
	counts[source]++
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		counts[source]--
	}, true
}

// sourceOf returns an IPv4 address, or the /64 of an IPv6 address, which one host can use freely.
func sourceOf(remoteAddr string) netip.Addr {
	remote, _ := netip.ParseAddrPort(remoteAddr) // invalid addresses share the zero value
	addr := remote.Addr().Unmap()
	if addr.Is6() {
		return netip.PrefixFrom(addr, 64).Masked().Addr()
	}
	return addr
}
