package overlay

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"shoal/core/assignment"
	"shoal/overlay/link"
)

func withPeer(k assignment.Known, change func(*assignment.Peer)) assignment.Known {
	p := k.Peers["n2"]
	change(&p)
	return k.With(assignment.Fabric{Peers: []assignment.Peer{p}})
}

func TestStepsOfEncryption(t *testing.T) {
	for step, want := range map[assignment.Encryption]struct {
		source, destination string
		mtu                 int
		acceptsClearText    bool
	}{
		assignment.EncryptNone:   {"192.0.2.1", "192.0.2.2", 1450, true},
		assignment.EncryptAccept: {"192.0.2.1", "192.0.2.2", 1370, true},
		assignment.EncryptSend:   {"10.252.1.253", "10.252.2.253", 1370, true},
		assignment.EncryptAll:    {"10.252.1.253", "10.252.2.253", 1370, false},
	} {
		k := webFabric()
		k.Config.Encryption = step
		w := plan(k, here())
		for _, device := range w.link.VXLANs {
			// The port stays, because another one would need a new device.
			if device.Local != addr(want.source) || device.MTU != want.mtu || device.Port != DefaultPort {
				t.Errorf("step %d: device %+v, want %+v", step, device, want)
			}
			if !slices.ContainsFunc(w.link.Forwards, func(f link.Forward) bool { return f.Link == device.Name && f.Dst == addr(want.destination) }) {
				t.Errorf("step %d: %s does not lead to %s: %v", step, device.Name, want.destination, w.link.Forwards)
			}
		}
		if (len(w.filter.Peers) > 0) != want.acceptsClearText || (w.tunnel == nil) != (step == assignment.EncryptNone) {
			t.Errorf("step %d: clear text from %v, tunnel %v", step, w.filter.Peers, w.tunnel != nil)
		}
	}
}

func TestPeerWithoutKeyGetsNoClearText(t *testing.T) {
	k := withPeer(webFabric(), func(p *assignment.Peer) { p.TunnelKey = []byte("short") })
	k.Config.Encryption = assignment.EncryptAll
	w := plan(k, here())
	if len(w.link.Forwards) != 1 || w.link.Forwards[0].Dst != addr("10.252.3.253") {
		t.Errorf("forwards %v, want only the one through the tunnel to n3", w.link.Forwards)
	}
}

func TestPeerOfTheOtherFamilyBlocksNoOther(t *testing.T) {
	w := plan(withPeer(webFabric(), func(p *assignment.Peer) { p.Addr = addr("2001:db8::2") }), here())
	if len(w.link.Forwards) != 1 || w.link.Forwards[0].Dst != addr("192.0.2.3") {
		t.Errorf("forwards %v, want only the one to n3", w.link.Forwards)
	}
}

func TestTranslatedNodeSendsFromItsLocalAddress(t *testing.T) {
	at := here()
	at.local = addr("172.31.0.5")
	for _, device := range plan(webFabric(), at).link.VXLANs {
		if device.Local != at.local {
			t.Errorf("%s sends from %s", device.Name, device.Local)
		}
	}
}

func TestOrderOfEndpoints(t *testing.T) {
	others := []netip.Addr{addr("198.51.100.2"), addr("172.31.0.5"), addr("172.31.0.6"), addr("2001:db8::2")}
	for viaTunnel, want := range map[bool]string{
		false: "[172.31.0.6:51820 192.0.2.2:51820 198.51.100.2:51820]",
		true:  "[172.31.0.6:51820 198.51.100.2:51820 192.0.2.2:51820]",
	} {
		k := withPeer(webFabric(), func(p *assignment.Peer) {
			p.OtherAddrs = others
			p.ViaTunnel = viaTunnel
		})
		k.Config.Encryption = assignment.EncryptAll
		k.Config.TunnelPort = 51820
		at := here()
		at.subnets = []netip.Prefix{prefix("172.31.0.5/20")}
		w := plan(k, at)
		if got := fmt.Sprint(w.paths[0].Endpoints); got != want || w.viaTunnel["n2"].IsValid() != viaTunnel {
			t.Errorf("via tunnel %t: endpoints %s, want %s; tunnel addresses %v", viaTunnel, got, want, w.viaTunnel)
		}
	}
}

func TestPathMTU(t *testing.T) {
	for _, c := range []struct {
		config     assignment.FabricConfig
		link, want int
	}{
		{assignment.FabricConfig{}, 9001, 9001},
		{assignment.FabricConfig{Encryption: assignment.EncryptAll}, 9001, 1500},
		{assignment.FabricConfig{Encryption: assignment.EncryptAll, MTU: 9000}, 9001, 9000},
		{assignment.FabricConfig{MTU: 1500}, 1460, 1460},
	} {
		if got := PathMTU(c.config, c.link); got != c.want {
			t.Errorf("%+v on a link of %d: %d, want %d", c.config, c.link, got, c.want)
		}
	}
}
