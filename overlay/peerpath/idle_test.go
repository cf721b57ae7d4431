package peerpath

import (
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"time"
)

// fleet is a cluster whose first three nodes are managers. Packets are read in the tick after they were sent.
type fleet struct {
	nodes   []Tracker
	now     time.Time
	queued  [][]packet
	packets []int // sent and received

	isCut        func(a, b int) bool
	isUsed       func(from, to int) bool
	ignoresPings int
	tasks        map[int]int
}

type packet struct {
	from    int
	message string
}

const fleetManagers = 3

func underlayOf(node int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(node)}) }

func between(a, b int) func(int, int) bool {
	return func(x, y int) bool { return x == a && y == b || x == b && y == a }
}

// newFleet returns a cluster whose paths have had time to come to rest.
func newFleet(size int) *fleet {
	none := func(int, int) bool { return false }
	f := &fleet{
		nodes: make([]Tracker, size), queued: make([][]packet, size), packets: make([]int, size), now: time.Unix(1e9, 0),
		isCut: none, isUsed: none, ignoresPings: -1, tasks: map[int]int{},
	}
	f.assign()
	f.pass(time.Minute)
	return f
}

func (f *fleet) assign() {
	for self := range f.nodes {
		var peers []Peer
		for other := range f.nodes {
			if other == self {
				continue
			}
			peers = append(peers, Peer{
				NodeID: strconv.Itoa(other), Addr: underlayOf(other), Mesh: addrOf(other), FullSize: 100, Tasks: f.tasks[other],
				WaitsLonger: self > other, IsAlwaysWatched: min(self, other) < fleetManagers,
			})
		}
		f.nodes[self].Set(peers, f.now)
	}
}

func (f *fleet) send(from, to int, message string) (arrives bool) {
	f.packets[from]++
	if f.isCut(from, to) {
		return false
	}
	f.packets[to]++
	f.queued[to] = append(f.queued[to], packet{from, message})
	return true
}

func (f *fleet) tick() {
	sentAt := f.now
	f.now = f.now.Add(Tick)
	for self := range f.nodes {
		for _, p := range f.queued[self] {
			f.nodes[self].record(addrOf(p.from), []byte(p.message), sentAt)
		}
		f.queued[self] = nil
	}
	for self := range f.nodes {
		node := &f.nodes[self]
		node.Used(func(addr netip.Addr) bool { return addr.IsValid() && f.isUsed(self, int(addr.As4()[3])) }, f.now)
		for _, addr := range node.Probes(f.now) {
			to := int(addr.As4()[2])
			for _, probe := range node.probesOf(addr, f.now) {
				if f.send(self, to, string(probe)) && to != f.ignoresPings {
					f.send(to, self, "\x00"+string(probe[1:]))
				}
			}
		}
	}
}

func (f *fleet) pass(d time.Duration) {
	for range d / Tick {
		f.tick()
	}
}

// timeUntilBroken returns how long it takes node a to find that its path to b is broken, or that it is not.
func (f *fleet) timeUntilBroken(a, b int, isBroken bool) time.Duration {
	began := f.now
	for slices.Contains(f.nodes[a].Broken(f.now), strconv.Itoa(b)) != isBroken && f.now.Sub(began) < 10*time.Minute {
		f.tick()
	}
	return f.now.Sub(began)
}

func (f *fleet) wantHealthy(t *testing.T, d time.Duration) {
	t.Helper()
	for range d / Tick {
		f.tick()
		for self := range f.nodes {
			broken := f.nodes[self].Broken(f.now)
			report := f.nodes[self].Report(f.now)
			if len(broken)+len(report.NoVXLAN)+len(report.NoFullSize) > 0 {
				t.Fatalf("node %d finds %v broken, and reports %+v", self, broken, report)
			}
		}
	}
}

func TestIdleWorkersPacketsDoNotGrowWithTheCluster(t *testing.T) {
	packetsAmong := func(size int) int {
		f := newFleet(size)
		clear(f.packets)
		f.wantHealthy(t, 10*time.Minute)
		return slices.Max(f.packets[fleetManagers:])
	}
	if small, large := packetsAmong(5), packetsAmong(50); large > small*5/4 {
		t.Errorf("a worker has %d packets among 50 nodes, and %d among 5", large, small)
	}
}

func TestCutOfAPathThatMattersIsFoundAtOnce(t *testing.T) {
	for name, c := range map[string]struct {
		peer   int
		before func(*fleet)
		after  func(*fleet)
	}{
		"to a manager":     {peer: 0},
		"in use":           {peer: 9, before: func(f *fleet) { f.isUsed = between(5, 9) }},
		"used from now on": {peer: 9, after: func(f *fleet) { f.isUsed = between(5, 9) }},
		"to a new task": {peer: 9, after: func(f *fleet) {
			f.tasks[9]++
			f.assign()
		}},
		"tested on request": {peer: 9, after: func(f *fleet) { f.nodes[5].RetestFullSize() }},
	} {
		for offset := range 3 {
			f := newFleet(20)
			if c.before != nil {
				c.before(f)
			}
			f.pass(10*time.Second + time.Duration(offset)*Tick)
			f.isCut = between(5, c.peer)
			if c.after != nil {
				c.after(f)
			}
			if took := f.timeUntilBroken(5, c.peer, true); took > 6*time.Second {
				t.Errorf("%s: the cut was found after %s", name, took)
			}
		}
	}
}

func TestIdlePathIsSampledAndThenWatched(t *testing.T) {
	f := newFleet(20)
	cut := between(5, 9)
	healed := f.isCut
	f.isCut = cut
	if took := f.timeUntilBroken(5, 9, true); took > time.Minute {
		t.Errorf("the cut was found after %s", took)
	}
	f.isCut = healed
	if took := f.timeUntilBroken(5, 9, false); took > 2*time.Second {
		t.Errorf("the path works again after %s", took)
	}
	f.pass(10 * time.Minute)
	f.isCut = cut
	if took := f.timeUntilBroken(5, 9, true); took > 6*time.Second {
		t.Errorf("the second cut was found after %s", took)
	}
}

func TestIdlePathsOfAHostThatIgnoresPingsAreNotBroken(t *testing.T) {
	for _, node := range []int{3, 6, 9} {
		f := newFleet(10)
		f.ignoresPings = node
		f.wantHealthy(t, 5*time.Minute)
	}
}
