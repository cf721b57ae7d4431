package provision

import (
	"net"
	"net/netip"
	"slices"
	"testing"
)

func startAgent(t *testing.T, listen listenForProbes) (*probeAgent, error) {
	t.Helper()
	ours, theirs := net.Pipe()
	done := make(chan error)
	go func() { done <- ServeProbes(t.Context(), theirs, theirs) }()
	t.Cleanup(func() {
		ours.Close()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return startProbeAgent(ours, listen)
}

func TestAgents(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := netip.MustParseAddrPort(taken.Addr().String())
	if _, err := startAgent(t, listenForProbes{Addr: addr.String(), ID: "one"}); err == nil {
		t.Error("the agent listens on a port that is in use")
	}
	// The port stays reserved, and the agent takes it on another loopback address.
	defer taken.Close()
	at := func(ip string) netip.AddrPort { return netip.AddrPortFrom(netip.MustParseAddr(ip), addr.Port()) }
	if _, err := startAgent(t, listenForProbes{Addr: at("127.0.0.2").String(), ID: "one"}); err != nil {
		t.Fatal(err)
	}
	dialer, err := startAgent(t, listenForProbes{})
	if err != nil {
		t.Fatal(err)
	}
	got, err := dialer.Dial([]probeTarget{{at("127.0.0.2"), "one"}, {at("127.0.0.2"), "two"}, {at("127.0.0.3"), "one"}})
	isAs := func(r probeResult, reached bool) bool { return r.Reached == reached && (!reached || r.RoundTrip > 0) }
	if want := []bool{true, false, false}; err != nil || !slices.EqualFunc(got, want, isAs) {
		t.Errorf("got %v, %v; want %v for the host, another host and no listener", got, err, want)
	}
}
