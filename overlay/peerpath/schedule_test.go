package peerpath

import (
	"net/netip"
	"testing"
	"time"
)

// pair is two nodes whose packets are read in the tick after they were sent.
type pair struct {
	ends    [2]Tracker
	now     time.Time
	queued  [2][]string
	packets int

	ignoresPings [2]bool
	drops        func(from int) bool
}

func addrOf(end int) netip.Addr { return netip.AddrFrom4([4]byte{10, 252, byte(end), 254}) }

func newPair() *pair {
	p := &pair{now: time.Unix(1e9, 0), drops: func(int) bool { return false }}
	for end := range p.ends {
		p.ends[end].Set([]Peer{{NodeID: "peer", Mesh: addrOf(1 - end), WaitsLonger: end == 1}}, p.now)
	}
	return p
}

func (p *pair) send(from int, message string) (arrives bool) {
	p.packets++
	if p.drops(from) {
		return false
	}
	p.queued[1-from] = append(p.queued[1-from], message)
	return true
}

// tick returns the number of ends that find the path broken.
func (p *pair) tick() (broken int) {
	sentAt := p.now
	p.now = p.now.Add(Tick)
	for end := range p.ends {
		for _, message := range p.queued[end] {
			p.ends[end].record(addrOf(1-end), []byte(message), sentAt)
		}
		p.queued[end] = nil
		broken += len(p.ends[end].Broken(p.now))
	}
	for end := range p.ends {
		for _, addr := range p.ends[end].Probes(p.now) {
			probe := echoRequest
			if p.ends[end].hears(addr, p.now) {
				probe = confirmingRequest
			}
			if p.send(end, probe) && !p.ignoresPings[1-end] {
				p.send(1-end, "\x00"+probe[1:])
			}
		}
	}
	return broken
}

func (p *pair) wantWorking(t *testing.T, ticks int) {
	t.Helper()
	for tick := range ticks {
		if p.tick() > 0 {
			t.Fatalf("the path counts as broken after %d ticks", tick)
		}
	}
}

func TestWorkingPathTakesOneExchangeInThreeTicks(t *testing.T) {
	p := newPair()
	p.wantWorking(t, 30)
	p.packets = 0
	p.wantWorking(t, 30)
	if p.packets != 20 {
		t.Errorf("got %d packets in 30 ticks, want 20", p.packets)
	}
}

func TestHostThatIgnoresPingsIsNotBroken(t *testing.T) {
	for end := range 2 {
		for since := range 15 {
			p := newPair()
			p.wantWorking(t, since)
			p.ignoresPings[end] = true
			p.wantWorking(t, 60)
		}
	}
}

func TestLostPacketsDoNotBreakAPath(t *testing.T) {
	for since := 15; since < 18; since++ {
		p := newPair()
		p.wantWorking(t, since)
		left := 3
		p.drops = func(int) bool {
			left--
			return left >= 0
		}
		p.wantWorking(t, 60)
	}
}

func TestStalledNodesDoNotBlameThePath(t *testing.T) {
	p := newPair()
	p.wantWorking(t, 15)
	p.now = p.now.Add(time.Minute)
	p.wantWorking(t, 15)
}

func TestCutIsFoundAndHealed(t *testing.T) {
	ticksUntil := func(p *pair, broken int) (ticks int) {
		for ticks = 1; p.tick() != broken && ticks < 60; ticks++ {
		}
		return ticks
	}
	for since := 15; since < 18; since++ {
		p := newPair()
		p.wantWorking(t, since)
		p.drops = func(int) bool { return true }
		if ticks := ticksUntil(p, 2); ticks > 6 {
			t.Errorf("the cut was found after %d ticks", ticks)
		}
		p.drops = func(int) bool { return false }
		if ticks := ticksUntil(p, 0); ticks > 2 {
			t.Errorf("the path works again after %d ticks", ticks)
		}
	}
}
