//go:build docker

package floating

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"shoal/internal/test/tiertest"
)

var shared = netip.MustParseAddr("192.0.2.100")

// testHost is a network namespace.
type testHost struct {
	t                 *testing.T
	ns                netns.NsHandle
	draining, holding atomic.Bool
	stop              func()
}

func ip(t *testing.T, format string, args ...any) string {
	t.Helper()
	out, err := exec.Command("ip", strings.Fields(fmt.Sprintf(format, args...))...).CombinedOutput()
	if err != nil {
		t.Fatalf("ip %s: %v: %s", format, err, out)
	}
	return string(out)
}

// newHost moves the test's thread into a new namespace.
func newHost(t *testing.T) *testHost {
	runtime.LockOSThread() // the thread ends with the test
	ns, err := netns.New()
	if err != nil {
		tiertest.Unavailable(t, err)
	}
	t.Cleanup(func() { ns.Close() })
	return &testHost{t: t, ns: ns}
}

func (h *testHost) enter() {
	runtime.LockOSThread()
	err := netns.Set(h.ns)
	if err != nil {
		panic(err)
	}
}

func (h *testHost) start() {
	ctx, cancel := context.WithCancel(h.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		h.enter()
		eligible := func() bool { return !h.draining.Load() }
		Run(ctx, Config{Addr: shared, Eligible: eligible, OnChange: func(on bool, _ error) { h.holding.Store(on) }})
	})
	h.stop = func() { cancel(); wg.Wait() }
	h.t.Cleanup(h.stop)
}

func (h *testHost) has() bool {
	h.enter()
	return Held(shared)
}

// newLAN returns a switch that has the address 192.0.2.254, and two hosts on it.
func newLAN(t *testing.T) (lan, a, b *testHost) {
	lan = newHost(t)
	ip(t, "link add lan up address 02:00:00:00:00:fe type bridge")
	ip(t, "addr add 192.0.2.254/24 dev lan")
	connect := func(i int) *testHost {
		h := newHost(t)
		ip(t, "link add eth0 up address 02:00:00:00:00:0%d type veth peer name port%[1]d netns /proc/%d/fd/%d", i, unix.Getpid(), int(lan.ns))
		ip(t, "addr add 192.0.2.%d/24 dev eth0", i)
		ip(t, "route add default via 192.0.2.254")
		lan.enter()
		ip(t, "link set port%d up master lan", i)
		return h
	}
	return lan, connect(1), connect(2)
}

func within(limit time.Duration, condition func() bool) bool {
	for end := time.Now().Add(limit); time.Now().Before(end); <-time.After(50 * time.Millisecond) {
		if condition() {
			return true
		}
	}
	return false
}

func TestFloatingAddressMoves(t *testing.T) {
	t.Parallel()
	lan, a, b := newLAN(t)
	ip(t, "neigh add %s dev lan lladdr 02:00:00:00:00:99 nud stale", shared)
	expect := func(event string, limit time.Duration, holder *testHost) {
		t.Helper()
		start, suffix := time.Now(), map[*testHost]string{a: ":01 ", b: ":02 "}[holder]
		if !within(limit, func() bool {
			lan.enter()
			return strings.Contains(ip(t, "neigh show %s", shared), suffix) && holder.holding.Load() && holder.has() && a.has() != b.has()
		}) {
			t.Fatalf("%s: a has the address: %t, b: %t", event, a.has(), b.has())
		}
		t.Log(event, time.Since(start))
		lan.enter()
	}
	a.start()
	b.start()
	expect("start", 5*time.Second, a)
	a.enter()
	for _, to := range []string{"192.0.2.101", "198.51.100.1"} {
		if got := ip(t, "route get %s", to); !strings.Contains(got, "src 192.0.2.1 ") {
			t.Errorf("wrong source: %s", got)
		}
	}

	a.stop()
	if within(4*time.Second, b.has) {
		t.Fatal("a restart moved the address")
	}
	a.start()
	expect("restart", time.Second, a)

	ip(t, "link set port1 down")
	expect("power-off", 5*time.Second, b)
	ip(t, "link set port1 up")
	if within(4*time.Second, a.has) {
		t.Fatal("the returning host took the address back")
	}

	lan.enter()
	ip(t, "link set port1 nomaster")
	if !within(5*time.Second, a.has) || !b.has() {
		t.Fatal("a side of the partition has no holder")
	}
	lan.enter()
	ip(t, "link set port1 master lan")
	expect("end of the partition", 3*time.Second, a)

	a.draining.Store(true)
	expect("drain", 3*time.Second, b)
	a.draining.Store(false)
	b.stop()
	expect("crash", (lifetimeSeconds+6)*time.Second, a)
}

func TestFloatingAddressChecks(t *testing.T) {
	t.Parallel()
	_, a, _ := newLAN(t)
	a.enter()
	ip(t, "addr add 192.0.2.9/32 dev eth0 valid_lft 100 preferred_lft 100")
	for text, want := range map[string]string{
		"192.0.2.100": "<nil>", "192.0.2.1": "an address of this host", "192.0.2.9": "an address of this host",
		"192.0.2.2": "02:00:00:00:00:02", "192.0.2.255": "broadcast", "198.51.100.1": "no Ethernet", "2001:db8::1": "no Ethernet",
	} {
		addr := netip.MustParseAddr(text)
		err := errors.Join(Release(addr), Check(t.Context(), addr))
		if !strings.Contains(fmt.Sprint(err), want) || errors.Is(err, ErrNoSubnet) != (want == "no Ethernet") {
			t.Errorf("%s: got %v, want %s", addr, err, want)
		}
	}
}
