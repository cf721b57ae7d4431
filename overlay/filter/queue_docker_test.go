//go:build docker

package filter

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"shoal/overlay/hold"
)

func metered() Want {
	w := both()
	w.Counters = []string{"web"}
	w.VIPs[0].Counter, w.Ports[0].Counter = "web", "web"
	return w
}

func asleep() Want {
	w := metered()
	w.Queues, w.VIPs[0].Hold, w.Ports[0].Hold = true, true, true
	w.VIPs[0].Backends, w.Ports[0].Backends = nil, nil
	return w
}

// startHolder holds connections to the service of asleep. The channel reports wake requests.
func startHolder(t *testing.T, f *Filter) (*hold.Holder, <-chan string) {
	t.Helper()
	woken := make(chan string, 100)
	h, err := hold.New(hold.Config{Wake: func(_ context.Context, id string) error { woken <- id; return nil }})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.ProbeQueues(), h.Open()); err != nil {
		t.Fatal(err)
	}
	h.Set(hold.Targets{VIPs: map[netip.Addr]string{both().VIPs[0].Addr: "web"}, Ports: map[hold.Port]string{{Protocol: "tcp", Number: 8080}: "web"}})
	var running sync.WaitGroup
	running.Go(func() { h.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return h, woken
}

func TestHeldConnectionsAreServedWithTheirClientAddress(t *testing.T) {
	y := newYard(t)
	y.serve("b1", "80")
	y.serve("b2", "80")
	f := newFilter(t)
	h, woken := startHolder(t, f)
	apply(t, f, asleep())
	clients := []struct{ from, to, sees string }{
		{"c", "10.252.1.100:80", "10.252.1.4"},
		{"out", "192.0.2.1:8080", "192.0.2.9"},
		{"out", "[fd00:2::1]:8080", "fd00:2::9"},
		{"c", "192.0.2.1:8080", "10.252.1.4"},
		{"host", "192.0.2.1:8080", "192.0.2.1"},
		{"host", "127.0.0.1:8080", "10.252.1.1"},
	}
	var served sync.WaitGroup
	for _, c := range clients {
		served.Go(func() {
			runtime.LockOSThread() // the thread ends with the goroutine
			err := netns.Set(y.namespaces[c.from])
			conn, dialErr := net.Dial("tcp", c.to)
			if err := errors.Join(err, dialErr); err != nil {
				t.Errorf("%s to %s: %v", c.from, c.to, err)
				return
			}
			defer conn.Close()
			if _, client, err := say(conn); err != nil || !strings.Contains(client, c.sees) {
				t.Errorf("%s to %s: the backend sees %q, want %s; error %v", c.from, c.to, client, c.sees, err)
			}
		})
	}
	for h.Held()["web"] < len(clients) && !t.Failed() {
		<-woken // repeated while connections wait
	}
	awake := metered()
	awake.Queues = true
	apply(t, f, awake)
	h.Set(hold.Targets{})
	served.Wait()
	// A retransmission that overtakes its held packet is counted too.
	if counts, err := ReadCounters(); err != nil || counts["web"] < uint64(len(clients)) {
		t.Errorf("counted %v, want at least %d; error %v", counts, len(clients), err)
	}
}

func TestInternalNetworkDoesNotWakePublishedPort(t *testing.T) {
	y := newYard(t)
	f := newFilter(t)
	_, woken := startHolder(t, f)
	w := asleep()
	w.Internal = []string{"shoal_gw"}
	apply(t, f, w)
	if _, err := y.open("c", "192.0.2.1:8080"); !errors.Is(err, unix.ECONNREFUSED) || len(woken) > 0 {
		t.Errorf("got error %v and %d wake requests, want a refusal and none", err, len(woken))
	}
}

func TestQueueRulesAreAudited(t *testing.T) {
	y := newYard(t)
	f := newFilter(t)
	startHolder(t, f)
	w := asleep()
	w.Starting = []Starting{{Addr: netip.MustParseAddr("10.252.1.2"), Link: "shoal0"}}
	apply(t, f, w)
	for _, damage := range []string{"", "flush chain inet shoal port-tcp-8080", "flush chain inet shoal starting", "flush set inet shoal starting4", ""} {
		if damage != "" {
			y.run("nft " + damage)
		}
		if r, err := f.Audit(); err != nil || (len(r.Repaired) > 0) != (damage != "") {
			t.Errorf("after %q: repaired %q, error %v", damage, r.Repaired, err)
		}
	}
}

func TestConnectionsAreCounted(t *testing.T) {
	y := newYard(t)
	y.serve("b1", "80")
	y.serve("b2", "80")
	f := newFilter(t)
	apply(t, f, both())
	apply(t, f, metered())
	for _, c := range [][2]string{{"c", "10.252.1.100:80"}, {"out", "[fd00:2::1]:8080"}, {"c", "10.252.1.2:80"}, {"host", "127.0.0.1:8080"}} {
		conn, err := y.open(c[0], c[1])
		if err != nil {
			t.Fatal(err)
		}
		if c[0] == "host" {
			conn.(*net.TCPConn).CloseWrite()
			conn.Read(make([]byte, 1)) // returns when the backend has closed too
		}
	}
	if r, err := f.Audit(); err != nil || len(r.Repaired) > 0 {
		t.Errorf("counting disturbs the audit: repaired %q, error %v", r.Repaired, err)
	}
	f.Close()
	f = newFilter(t) // a restarted daemon replaces the table
	apply(t, f, metered())
	if counts, err := ReadCounters(); err != nil || counts["web"] != 3 {
		t.Errorf("counted %v, want 3; error %v", counts, err)
	}
	open := map[string]bool{}
	err := OpenConnections(func(c Connection) { open[c.Protocol+" "+c.Target.String()] = c.Backend.IsValid() })
	if err != nil || len(open) != 2 || !open["tcp 10.252.1.100:80"] || !open["tcp [fd00:2::1]:8080"] {
		t.Errorf("open connections are %v; error %v", open, err)
	}
	apply(t, f, both())
	if counts, err := ReadCounters(); err != nil || len(counts) > 0 {
		t.Errorf("counters %v remain; error %v", counts, err)
	}
}
