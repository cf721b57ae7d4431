//go:build docker

package filter

import (
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"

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

func TestBlockedConnectionsToTheOutsideFailAtOnce(t *testing.T) {
	internal := both()
	internal.Internal = []string{"shoal_gw"}
	for name, w := range map[string]Want{"internal network": internal, "egress policy": withPolicies(both(), 1)} {
		t.Run(name, func(t *testing.T) {
			y := newYard(t)
			for _, server := range []string{"out", "host", "b1"} {
				y.serve(server, "80")
			}
			apply(t, newFilter(t), w)
			for _, to := range []string{"192.0.2.9:80", "192.0.2.1:80"} {
				if _, err := y.open("c", to); !errors.Is(err, unix.ECONNREFUSED) {
					t.Errorf("connection to %s: %v, want a refusal", to, err)
				}
			}
			if _, err := y.open("c", "10.252.1.2:80"); err != nil {
				t.Errorf("connection to a task: %v", err)
			}
		})
	}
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
