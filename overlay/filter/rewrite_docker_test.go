//go:build docker

package filter

import (
	"net"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/test/tiertest"
)

// datagrams connects a UDP socket in one namespace with a listener in another.
func (y *yard) datagrams(from, to, address string) (client, server *net.UDPConn) {
	var errServer, errClient error
	target := net.UDPAddrFromAddrPort(netip.MustParseAddrPort(address))
	y.in(to, func() { server, errServer = net.ListenUDP("udp", target) })
	y.in(from, func() { client, errClient = net.DialUDP("udp", nil, target) })
	if errServer != nil || errClient != nil {
		y.t.Fatal(errServer, errClient)
	}
	y.t.Cleanup(func() {
		client.Close()
		server.Close()
	})
	return client, server
}

// arrived counts the datagrams that wait at a socket.
func arrived(server *net.UDPConn) (count int) {
	for ; server.SetReadDeadline(time.Now().Add(50*time.Millisecond)) == nil; count++ {
		if _, err := server.Read(make([]byte, 1)); err != nil {
			break
		}
	}
	return count
}

func TestNoPacketPassesWhileTheTableIsReplaced(t *testing.T) {
	tiertest.FullOnly(t)
	for _, c := range []struct {
		name, from, to, address string
		change                  func(*Want)
	}{
		{"policy", "c", "b1", "10.252.1.2:99", func(w *Want) {
			w.Policies = []Policy{{Addr: netip.MustParseAddr("10.252.1.2"), Rules: []PolicyRule{{Tasks: addrs("10.252.1.50")}}}}
		}},
		{"isolation", "out", "b1", "10.252.1.2:99", func(w *Want) { w.MeshPools = nil }},
		{"guard", "out", "host", "192.0.2.1:14789", func(*Want) {}},
		{"senders", "c", "b1", "10.252.1.2:99", func(w *Want) { w.Senders.Bridges = []string{"shoal_gw"} }},
	} {
		t.Run(c.name, func(t *testing.T) {
			y, w := newYard(t), both()
			c.change(&w)
			client, server := y.datagrams(c.from, c.to, c.address)
			sent := replaceDuring(t, w, func() bool {
				_, err := client.Write([]byte{1})
				return err == nil
			})
			if passed := arrived(server); passed > 0 {
				t.Errorf("%d of %d packets have passed", passed, sent)
			}
		})
	}
}

func TestNoAllowedPacketIsDroppedWhileTheTableIsReplaced(t *testing.T) {
	tiertest.FullOnly(t)
	y, w := newYard(t), both()
	w.Policies = []Policy{{Addr: netip.MustParseAddr("10.252.1.2"), Rules: []PolicyRule{{Tasks: addrs("10.252.1.4", "10.252.1.50")}}}}
	w.Senders = Senders{Bridges: []string{"shoal_gw"}, Addrs: w.Local}
	client, server := y.datagrams("c", "b1", "10.252.1.2:99")
	replaceDuring(t, w, func() bool { // without a reply, each packet is that of a new connection
		_, err := client.Write([]byte{1})
		if err == nil && server.SetReadDeadline(time.Now().Add(10*time.Second)) == nil {
			_, err = server.Read(make([]byte, 1))
		}
		if err != nil {
			t.Error(err)
		}
		return err == nil
	})
}

// replaceDuring replaces the table many times, as a starting daemon does once. It counts the successes of send meanwhile.
func replaceDuring(t *testing.T, w Want, send func() bool) (sent int) {
	t.Helper()
	f := newFilter(t)
	apply(t, f, w)
	var stop atomic.Bool
	var sender sync.WaitGroup
	defer stop.Store(true)
	sender.Go(func() {
		for !stop.Load() {
			if send() {
				sent++
			}
		}
	})
	for range 300 {
		f.clean = false
		apply(t, f, w)
	}
	stop.Store(true)
	sender.Wait()
	if sent == 0 {
		t.Error("no packet was sent")
	}
	return sent
}

func TestAReplacedTableEqualsANewOne(t *testing.T) {
	y := newYard(t)
	apply(t, newFilter(t), both())
	// The kernel lists chains and sets in the order of their creation.
	content := func() map[string]bool {
		blocks := map[string]bool{}
		for block := range strings.SplitSeq(y.run("nft list table inet shoal"), "\n\t}\n") {
			blocks[strings.TrimSpace(strings.TrimPrefix(block, "table inet shoal {"))] = true
		}
		return blocks
	}
	handles := func() string {
		lines := regexp.MustCompile(`(table inet shoal|chain isolation) . # handle \d+`).FindAllString(y.run("nft -a list table inet shoal"), -1)
		return strings.Join(lines, "\n")
	}
	want := content()
	for _, c := range []struct {
		damage string
		isKept bool
	}{
		{"add chain inet shoal extra ; add rule inet shoal backends jump extra", true},
		{"add chain inet shoal extra ; add map inet shoal more { type mark : verdict ; elements = { 1 : goto extra } ; }", true},
		{"add counter inet shoal new-gone ; add element inet shoal peers4 { 203.0.113.1 }", true},
		{"add chain inet shoal isolation { policy drop ; }", true},
		{"flush chain inet shoal guard ; delete chain inet shoal guard ; add chain inet shoal guard { type filter hook input priority 0 ; }", false},
		{"flush table inet shoal ; delete set inet shoal peers4 ; add set inet shoal peers4 { type ipv6_addr ; }", false},
	} {
		before := handles()
		y.run("nft " + c.damage)
		apply(t, newFilter(t), both())
		if isKept := handles() == before; isKept != c.isKept {
			t.Errorf("after %q, the table was kept: %v", c.damage, isKept)
		}
		for block := range content() {
			if !want[block] {
				t.Errorf("after %q, the table has\n%s", c.damage, block)
			}
		}
	}
}
