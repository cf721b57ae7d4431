package hold

import (
	"context"
	"encoding/hex"
	"errors"
	"maps"
	"net"
	"net/netip"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/backoff"
	"shoal/internal/host/hostinfo"
)

// node is a running Holder with a fake kernel and leader.
type node struct {
	*Holder
	t       *testing.T
	packets chan packet
	lastID  uint32

	mu       sync.Mutex
	verdicts map[uint32]verdict
	wakes    int
	wakeErr  error
	sockets  []hostinfo.Socket
	listErr  error
}

func (n *node) receive() ([]packet, error) {
	if p, ok := <-n.packets; ok {
		return []packet{p}, nil
	}
	return nil, net.ErrClosed
}

func (n *node) decide(p packet, v verdict) error {
	n.with(func() { n.verdicts[p.id] = v })
	return nil
}

func (n *node) close() error {
	close(n.packets)
	return nil
}

func (n *node) with(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func sleeping() Targets {
	return Targets{VIPs: map[netip.Addr]string{netip.MustParseAddr("10.0.1.2"): "web"}, Ports: map[Port]string{{"tcp", 8080}: "db"}}
}

func starting() Targets {
	task := Task{ServiceID: "web", PID: 7, Until: time.Now().Add(Timeout)}
	return Targets{Starting: map[netip.Addr]Task{netip.MustParseAddr("10.0.1.9"): task}}
}

func run(t *testing.T, targets func() Targets, test func(*testing.T, *node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := &node{t: t, packets: make(chan packet), verdicts: map[uint32]verdict{}}
		var err error
		n.Holder, err = New(Config{Wake: func(context.Context, string) (err error) {
			n.with(func() { n.wakes, err = n.wakes+1, n.wakeErr })
			return err
		}})
		if err != nil {
			t.Fatal(err)
		}
		n.open = func() (queues, error) { return n, nil }
		n.list = func(int, string) (list []hostinfo.Socket, err error) {
			n.with(func() { list, err = n.sockets, n.listErr })
			return list, err
		}
		if err := n.Open(); err != nil {
			t.Fatal(err)
		}
		n.Set(targets())
		var running sync.WaitGroup
		running.Go(func() { _ = n.Run(t.Context()) })
		t.Cleanup(running.Wait)
		test(t, n)
	})
}

// connect queues a SYN and returns its ID.
func (n *node) connect(q Queue, fromPort uint16, to string) uint32 {
	n.lastID++
	n.packets <- packet{q, n.lastID, flow{"tcp", netip.AddrPortFrom(netip.MustParseAddr("192.0.2.9"), fromPort), netip.MustParseAddrPort(to)}}
	synctest.Wait()
	return n.lastID
}

// after advances the time and checks all verdicts so far.
func (n *node) after(d time.Duration, want map[uint32]verdict) {
	n.t.Helper()
	_ = backoff.Pause(n.t.Context(), d)
	synctest.Wait()
	n.with(func() {
		if !maps.Equal(n.verdicts, want) {
			n.t.Errorf("verdicts are %v, want %v", n.verdicts, want)
		}
	})
}

func (n *node) wakeRequests() (count int) {
	n.with(func() { count = n.wakes })
	return count
}

func TestConnectionsAreHeldUntilTheirServiceWakes(t *testing.T) {
	run(t, sleeping, func(t *testing.T, n *node) {
		first, other := n.connect(QueueVIP, 1, "10.0.1.2:8080"), n.connect(QueueVIP, 2, "10.0.1.2:80")
		retransmitted := n.connect(QueueVIP, 1, "10.0.1.2:8080")
		n.connect(QueuePort, 1, "192.0.2.1:8080")
		n.after(pollPeriod, map[uint32]verdict{first: drop})
		if held := n.Held(); !maps.Equal(held, map[string]int{"web": 2, "db": 1}) || n.wakeRequests() != 2 {
			t.Errorf("holds %v after %d wake requests, want one request per service", held, n.wakeRequests())
		}
		n.Set(Targets{Ports: sleeping().Ports})
		n.after(0, map[uint32]verdict{first: drop, other: repeat, retransmitted: repeat})
	})
}

func TestWakeIsRetriedUntilTheTimeout(t *testing.T) {
	run(t, sleeping, func(t *testing.T, n *node) {
		n.with(func() { n.wakeErr = errors.New("no leader") })
		id := n.connect(QueueVIP, 1, "10.0.1.2:80")
		n.after(Timeout-time.Second, nil)
		n.after(2*time.Second, map[uint32]verdict{id: accept})
		requests := n.wakeRequests()
		n.after(time.Minute, map[uint32]verdict{id: accept})
		if requests < 60 || requests > 130 || n.wakeRequests() != requests {
			t.Errorf("%d wake requests while holding, %d in all; want one or two a second, and none later", requests, n.wakeRequests())
		}
	})
}

func TestLimitAppliesPerService(t *testing.T) {
	run(t, sleeping, func(_ *testing.T, n *node) {
		for port := range uint16(MaxHeld) {
			n.connect(QueueVIP, port, "10.0.1.2:80")
		}
		excess := n.connect(QueueVIP, MaxHeld, "10.0.1.2:80")
		n.connect(QueuePort, 1, "192.0.2.1:8080")
		n.after(0, map[uint32]verdict{excess: accept})
	})
}

func TestPacketThatMissedTheReleaseIsRepeated(t *testing.T) {
	run(t, starting, func(t *testing.T, n *node) {
		id := n.connect(QueueVIP, 1, "10.0.1.2:80")
		n.after(0, nil)
		n.after(pollPeriod, map[uint32]verdict{id: repeat})
		if n.wakeRequests() != 0 {
			t.Error("requested a task for a service that is awake")
		}
	})
}

func TestConnectionsWaitForTheirOwnListener(t *testing.T) {
	run(t, starting, func(t *testing.T, n *node) {
		listen := func(addr string) {
			n.with(func() { n.sockets = append(n.sockets, hostinfo.Socket{Addr: netip.MustParseAddrPort(addr)}) })
		}
		listen("127.0.0.1:80")
		web, closed := n.connect(QueueTranslated, 1, "10.0.1.9:80"), n.connect(QueueDirect, 1, "10.0.1.9:81")
		n.after(time.Second, nil)
		if held := n.Held(); held["web"] != 1 {
			t.Errorf("counts %v, want only the connection that this node translated", held)
		}
		listen("[::]:80")
		n.after(pollPeriod, map[uint32]verdict{web: accept})
		later := n.connect(QueueDirect, 2, "10.0.1.9:80")
		n.after(0, map[uint32]verdict{web: accept, later: accept})
		n.after(Timeout, map[uint32]verdict{web: accept, later: accept, closed: accept})
	})
}

func TestExitEndsTheWait(t *testing.T) {
	run(t, starting, func(_ *testing.T, n *node) {
		id := n.connect(QueueDirect, 1, "10.0.1.9:80")
		n.with(func() { n.listErr = os.ErrNotExist })
		n.after(pollPeriod, map[uint32]verdict{id: accept})
	})
}

func TestParseFlow(t *testing.T) {
	const (
		tcp4  = "4500003c000040004006" + "0000" + "c0000209" + "0a000102"
		udp6  = "6000000000081140" + "fd000000000000000000000000000009" + "fd000000000000000000000000000002"
		ports = "30390050"
		seq   = "0000000000000000a0"
	)
	for text, want := range map[string]flow{
		tcp4 + ports + seq + "02":            {"tcp", netip.MustParseAddrPort("192.0.2.9:12345"), netip.MustParseAddrPort("10.0.1.2:80")},
		udp6 + ports:                         {"udp", netip.MustParseAddrPort("[fd00::9]:12345"), netip.MustParseAddrPort("[fd00::2]:80")},
		tcp4 + ports + seq + "10":            {}, // an ACK of a forgotten connection
		tcp4 + ports:                         {},
		"4f" + tcp4[2:] + ports + seq + "02": {}, // the header length exceeds the packet
		"":                                   {},
	} {
		b, err := hex.DecodeString(text)
		if got := parseFlow(b); err != nil || got != want {
			t.Errorf("parseFlow(%s) = %v, want %v; error %v", text, got, want, err)
		}
	}
}
