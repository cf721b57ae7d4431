//go:build docker

package filter

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
)

func TestNoPacketPassesAPolicyWhileTheTableIsReplaced(t *testing.T) {
	y, f := newYard(t), newFilter(t)
	w := both()
	w.Policies = []Policy{{Addr: netip.MustParseAddr("10.252.1.2"), Rules: []PolicyRule{{Tasks: addrs("10.252.1.50")}}}}
	apply(t, f, w)
	var server, client *net.UDPConn
	var errServer, errClient error
	address := net.UDPAddrFromAddrPort(netip.MustParseAddrPort("10.252.1.2:99"))
	y.in("b1", func() { server, errServer = net.ListenUDP("udp", address) })
	y.in("c", func() { client, errClient = net.DialUDP("udp", nil, address) })
	if errServer != nil || errClient != nil {
		t.Fatal(errServer, errClient)
	}
	defer client.Close()

	var stop atomic.Bool
	var sent, passed int
	var all sync.WaitGroup
	all.Go(func() {
		for !stop.Load() {
			if _, err := client.Write([]byte{1}); err == nil {
				sent++
			}
		}
	})
	all.Go(func() {
		for packet := make([]byte, 1); ; passed++ {
			if _, err := server.Read(packet); err != nil {
				return
			}
		}
	})
	t.Cleanup(func() {
		stop.Store(true)
		server.Close()
		all.Wait()
		if passed > 0 || sent == 0 {
			t.Errorf("%d of %d packets have passed", passed, sent)
		}
	})
	for round := range 300 {
		w.SealedPort += 1 - round%2*2 // each change of it replaces the table
		apply(t, f, w)
	}
}
