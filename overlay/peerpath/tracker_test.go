package peerpath

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"shoal/overlay/tunnel"
)

// world plays the tunnel device and the network around one worker, whose peers are the managers m1 and m2 and the worker w.
type world struct {
	t       *testing.T
	tracker Tracker
	peers   []Peer
	now     time.Time

	open        map[string]bool // endpoints at which a handshake succeeds
	forwards    map[string]bool // relays that reach w
	ignoresPing bool            // w neither answers nor sends pings
	sessions    map[string]tunnel.Session
	attempts    map[string]int
}

func newPeer(name string, index byte, endpoints ...string) Peer {
	p := Peer{NodeID: name, PublicKey: []byte(name), Inside: netip.AddrFrom4([4]byte{10, 252, index, 253}), IsManager: name != "w", MayUseRelay: name == "w"}
	for _, endpoint := range endpoints {
		p.Endpoints = append(p.Endpoints, netip.MustParseAddrPort(endpoint))
	}
	return p
}

const (
	atM1     = "192.0.2.1:7947"
	atM2     = "192.0.2.2:7947"
	wPrivate = "10.0.0.3:7947"
	wPublic  = "192.0.2.3:7947"
)

func newWorld(t *testing.T, open ...string) *world {
	t.Helper()
	w := &world{
		t: t, now: time.Unix(1e9, 0), peers: []Peer{newPeer("m1", 1, atM1), newPeer("m2", 2, atM2), newPeer("w", 3, wPrivate, wPublic)},
		open: map[string]bool{atM1: true, atM2: true}, forwards: map[string]bool{"m1": true, "m2": true},
		sessions: map[string]tunnel.Session{}, attempts: map[string]int{},
	}
	for _, endpoint := range open {
		w.open[endpoint] = true
	}
	w.tracker.Set(w.peers, w.now)
	return w
}

func (w *world) pass(d time.Duration) {
	for range d / Tick {
		w.now = w.now.Add(Tick)
		w.handshake()
		for _, addr := range w.tracker.Probes(w.now) {
			if w.answers(addr) {
				w.tracker.Heard(addr, true, w.now)
			}
		}
		w.tracker.Set(w.peers, w.now) // unrelated changes must not reset anything
		if !w.tracker.IsSettled(w.now) {
			w.tracker.Advance(w.sessions, w.now)
		}
	}
}

func (w *world) handshake() {
	configured, _ := w.tracker.TunnelPeers()
	for _, p := range configured {
		key := string(p.PublicKey)
		if w.attempts[key] != p.Attempt {
			delete(w.sessions, key)
			w.attempts[key] = p.Attempt
		}
		if _, has := w.sessions[key]; !has && w.open[p.Endpoint.String()] {
			w.sessions[key] = tunnel.Session{Endpoint: p.Endpoint, HandshakeAt: w.now}
		}
	}
}

// via returns the peer to which the device sends packets for addr.
func (w *world) via(addr netip.Addr) string {
	configured, _ := w.tracker.TunnelPeers()
	i := slices.IndexFunc(configured, func(p tunnel.Peer) bool { return slices.Contains(p.Allowed, netip.PrefixFrom(addr, 32)) })
	return string(configured[i].PublicKey)
}

func (w *world) answers(addr netip.Addr) bool {
	via := w.via(addr)
	isUp := w.open[w.sessions[via].Endpoint.String()]
	if addr != w.peers[2].Inside {
		return isUp
	}
	return isUp && !w.ignoresPing && (via == "w" || w.forwards[via])
}

func (w *world) want(via string, silent ...string) {
	w.t.Helper()
	if got := w.via(w.peers[2].Inside); got != via {
		w.t.Errorf("packets for w go to %s, want %s", got, via)
	}
	if got := w.tracker.Report(w.now).NoTunnel; !slices.Equal(got, silent) {
		w.t.Errorf("silent peers %v, want %v", got, silent)
	}
}

func TestWorkingPathIsLeftAlone(t *testing.T) {
	w := newWorld(t, wPrivate, wPublic)
	w.want("w", "m1", "m2", "w")
	w.pass(10 * time.Minute)
	w.want("w")
	if got := w.sessions["w"].Endpoint.String(); got != wPrivate || w.attempts["w"] != 0 {
		t.Errorf("w is reached at %s after %d attempts, want the first endpoint at once", got, w.attempts["w"])
	}
}

func TestNextEndpointIsTried(t *testing.T) {
	w := newWorld(t, wPublic)
	w.pass(5 * time.Second)
	w.want("w")
}

func TestRelayTakesOverAndGivesWay(t *testing.T) {
	w := newWorld(t, wPublic)
	w.pass(time.Minute)
	w.open[wPublic] = false
	w.pass(13 * time.Second)
	w.want("m1")

	w.forwards["m1"] = false
	w.pass(10 * time.Second)
	w.want("m2")

	w.forwards["m1"] = true
	w.pass(5 * time.Minute)
	w.want("m2") // a relay that works is kept

	w.open[atM2] = false
	w.pass(10 * time.Second)
	w.want("m1", "m2")

	w.open[wPrivate] = true
	w.pass(2*slowAttemptTime + 3*time.Second)
	w.want("w", "m2")
}

func TestUnreachablePeerIsReported(t *testing.T) {
	w := newWorld(t)
	clear(w.forwards)
	w.pass(time.Minute)
	if got := w.tracker.Report(w.now).NoTunnel; !slices.Equal(got, []string{"w"}) {
		t.Errorf("silent peers %v, want w", got)
	}
}

// Its daemon may be stopped, and would then not follow to a relay.
func TestPeerThatOnlyIgnoresPingsStaysDirect(t *testing.T) {
	w := newWorld(t, wPrivate)
	w.ignoresPing = true
	for range 120 {
		w.pass(time.Second)
		if via := w.via(w.peers[2].Inside); via != "w" {
			t.Fatalf("packets for w go to %s", via)
		}
	}
}

func TestProbesAreLimitedAndCoverAllPeers(t *testing.T) {
	var tracker Tracker
	var peers []Peer
	for i := range 1000 {
		peers = append(peers, Peer{Mesh: netip.AddrFrom4([4]byte{10, 252 + byte(i>>8), byte(i), 254})})
	}
	now := time.Unix(1e9, 0)
	tracker.Set(peers, now)
	for tick := range 100 {
		now = now.Add(Tick)
		probes := tracker.Probes(now)
		for _, addr := range probes {
			tracker.Heard(addr, true, now)
		}
		silent := tracker.Report(now).NoVXLAN
		if len(probes) > maxProbesPerTick || tick >= 20 && len(silent) > 0 {
			t.Fatalf("tick %d: %d probes, %d silent peers", tick, len(probes), len(silent))
		}
	}
}

func TestDirectionsOfAPath(t *testing.T) {
	var tracker Tracker
	manager, worker := netip.MustParseAddr("10.252.1.254"), netip.MustParseAddr("10.252.2.254")
	now := time.Unix(1e9, 0)
	tracker.Set([]Peer{{Mesh: manager, IsManager: true}, {Mesh: worker}}, now)
	want := func(when string, wantReceives, wantSends bool) {
		t.Helper()
		receives, sends := tracker.Best(func(p Peer) bool { return p.IsManager }, now)
		if receives != wantReceives || sends != wantSends {
			t.Errorf("%s: receives %t, sends %t", when, receives, sends)
		}
	}
	tracker.Heard(worker, true, now)
	want("only a worker responds", false, false)
	tracker.Heard(manager, false, now)
	want("the manager's probes arrive", true, false)
	tracker.Heard(manager, true, now)
	want("it responds", true, true)
	now = now.Add(tracker.silenceLimit())
	tracker.Heard(manager, false, now)
	want("it no longer responds", true, false)
}

func TestBrokenPaths(t *testing.T) {
	var tracker Tracker
	var peers []Peer
	for i, name := range []string{"works", "one way", "was heard", "never heard"} {
		peers = append(peers, Peer{NodeID: name, Mesh: netip.AddrFrom4([4]byte{10, 252, byte(i), 254})})
	}
	now := time.Unix(1e9, 0)
	tracker.Set(peers, now)
	tracker.Heard(peers[1].Mesh, false, now)
	tracker.Heard(peers[2].Mesh, true, now)
	if got := tracker.Broken(now); len(got) > 0 {
		t.Errorf("new peers %q are broken", got)
	}
	for range tracker.silenceLimit() / Tick {
		now = now.Add(Tick)
		tracker.Used(func(netip.Addr) bool { return true }, now)
		tracker.Probes(now)
	}
	tracker.Heard(peers[0].Mesh, true, now)
	tracker.Heard(peers[1].Mesh, false, now)
	if got, want := tracker.Broken(now), []string{"one way", "was heard"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPathThatDropsLargePackets(t *testing.T) {
	var tracker Tracker
	addr := netip.MustParseAddr("10.252.1.254")
	now := time.Unix(1e9, 0)
	run := func(size, limit int, d time.Duration) (fullSizeProbes int, dropping []string) {
		tracker.Set([]Peer{{NodeID: "n", Mesh: addr, FullSize: size}}, now)
		for range d / Tick {
			now = now.Add(Tick)
			if sent := tracker.FullSizeProbe(addr, now); sent > 0 {
				fullSizeProbes++
				if sent <= limit {
					tracker.Replied(addr, true, now)
				}
			}
			tracker.Heard(addr, true, now)
			tracker.Replied(addr, false, now)
		}
		return fullSizeProbes, tracker.Report(now).NoFullSize
	}
	if probes, dropping := run(1450, 1450, 2*fullSizePeriod); probes != 2 || len(dropping) > 0 {
		t.Errorf("a working path: %d full-size probes, dropping %v", probes, dropping)
	}
	if _, dropping := run(1450, 1350, fullSizePeriod+fullSizeMisses*Tick); !slices.Equal(dropping, []string{"n"}) {
		t.Errorf("a smaller path: dropping %v", dropping)
	}
	if _, dropping := run(1350, 1350, Tick); len(dropping) > 0 {
		t.Errorf("after a change of the MTU: dropping %v", dropping)
	}
	tracker.RetestFullSize()
	if _, dropping := run(1350, 1300, fullSizeMisses*Tick); len(dropping) == 0 {
		t.Error("a new test does not find a path that has just become smaller")
	}
}
