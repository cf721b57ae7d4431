//go:build docker

package filter

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"shoal/api/netpolicy"
)

// withPolicies restricts the client, both backends, and further addresses.
func withPolicies(w Want, count int) Want {
	rules := []PolicyRule{{Tasks: addrs("10.252.1.2", "10.252.1.3", "10.252.1.4"), Ports: []netpolicy.Port{{Protocol: "tcp", First: 80, Last: 80}}}}
	w.Policies = []Policy{{Addr: netip.MustParseAddr("10.252.1.4"), Egress: true, Rules: rules}}
	for addr := netip.MustParseAddr("10.252.1.2"); len(w.Policies) < count; addr = addr.Next() {
		w.Policies = append(w.Policies, Policy{Addr: addr, Rules: rules})
	}
	return w
}

// BenchmarkPolicyConnections compares new connections to a VIP with 1,000 policies on the node and with none.
func BenchmarkPolicyConnections(b *testing.B) {
	y, f := newYard(b), newFilter(b)
	y.serve("b1", "80")
	y.serve("b2", "80")
	measure := func(w Want) (elapsed time.Duration) {
		apply(b, f, w)
		y.in("c", func() {
			began := time.Now()
			for range 2000 {
				conn, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(netip.MustParseAddrPort("10.252.1.100:80")))
				if err != nil {
					b.Fatal(err)
				}
				_ = conn.SetLinger(0) // keeps ports free
				conn.Close()
			}
			elapsed = time.Since(began)
		})
		return elapsed
	}
	var without, with time.Duration
	for b.Loop() {
		without += measure(both())
		with += measure(withPolicies(both(), 1000))
	}
	b.ReportMetric(float64(without)/float64(with), "ratio")
}
