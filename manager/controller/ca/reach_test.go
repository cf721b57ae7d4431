package ca

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"shoal/core/assignment"
	"shoal/core/dialback"
	"shoal/internal/net/pki"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestLocate(t *testing.T) {
	const private, public, v6 = "172.31.0.5", "203.0.113.5", "2001:db8::5"
	encrypted := state.Transport{Encrypt: true, Step: assignment.EncryptAll}
	for name, c := range map[string]struct {
		transport      state.Transport
		role           pki.Role
		addr, from     string
		request        func(*pki.JoinRequest)
		tcp, udp       string // the addresses that answer
		want, refusal  string
		wantsViaTunnel bool
	}{
		"one network":                 {addr: private, from: private, tcp: private, udp: private, want: private},
		"1:1 NAT":                     {addr: private, from: public, tcp: public, udp: public, want: public},
		"1:1 NAT in the same VPC":     {addr: private, from: public, tcp: public + private, udp: public + private, want: public},
		"NAT gateway, same network":   {addr: private, from: public, tcp: private, udp: private, want: private},
		"dual stack":                  {addr: v6, from: v6, tcp: v6 + private, udp: v6 + private, want: private},
		"the user's choice":           {addr: private, from: public, tcp: public + private, udp: public + private, want: private, request: chosen},
		"the user's wrong choice":     {addr: private, from: public, tcp: public, udp: public, refusal: "2377/tcp", request: chosen},
		"closed VXLAN port":           {addr: private, from: public, tcp: private, refusal: "4789/udp"},
		"encrypted, no VXLAN needed":  {transport: encrypted, addr: private, from: private, tcp: private, want: private},
		"home":                        {transport: encrypted, addr: private, from: public, want: private, wantsViaTunnel: true},
		"home, clear text":            {addr: private, from: public, refusal: "shoal update --encrypt all"},
		"home, during a switch":       {transport: state.Transport{Encrypt: true, Step: assignment.EncryptAccept}, addr: private, from: public, refusal: "2377/tcp"},
		"manager at home":             {transport: encrypted, role: pki.RoleManager, addr: private, from: public, refusal: "2377/tcp"},
		"manager, closed tunnel port": {transport: encrypted, role: pki.RoleManager, addr: private, from: private, tcp: private, refusal: "7947/udp"},
		"other family":                {addr: v6, from: v6, tcp: v6, udp: v6, refusal: "pass an IPv4 address", request: chosen},
		"other family, encrypted":     {transport: encrypted, addr: v6, from: v6, tcp: v6, want: v6, wantsViaTunnel: true, request: chosen},
		"no nonce":                    {addr: private, from: public, want: private, request: withoutNonce},
		"no nonce, other family":      {addr: v6, from: v6, refusal: "pass an IPv4 address", request: withoutNonce},
		"home, one listen address": {
			transport: encrypted, addr: private, from: public, refusal: "--listen-addr", request: func(r *pki.JoinRequest) { r.ListensOnAll = false },
		},
	} {
		v := statetest.View(&state.Cluster{FeatureLevel: state.Level, Transport: c.transport},
			statetest.Node("m", statetest.Manager, func(n *state.Node) { n.Addr = "203.0.113.1:2377" }))
		r := pki.JoinRequest{Level: state.Level, Nonce: "n", AddrIsDefault: true, ListensOnAll: true, LocalAddrs: []netip.Addr{netip.MustParseAddr(private)}}
		if c.request != nil {
			c.request(&r)
		}
		at := func(host string, port uint16) string {
			return netip.AddrPortFrom(netip.MustParseAddr(host), port).String()
		}
		a := application{role: c.role, level: r.Level, addr: at(c.addr, 2377), gossipAddr: at(c.addr, 7946)}
		err := a.locate(t.Context(), v, r, netip.MustParseAddr(c.from), answering(c.tcp, c.udp))
		switch {
		case c.refusal != "":
			if err == nil || !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%s: %v, want a refusal with %q", name, err, c.refusal)
			}
		case err != nil || a.addr != at(c.want, 2377) || a.gossipAddr != at(c.want, 7946) || a.viaTunnel != c.wantsViaTunnel:
			t.Errorf("%s: %+v, %v; want %s, via the tunnel %t", name, a, err, c.want, c.wantsViaTunnel)
		}
	}
}

func chosen(r *pki.JoinRequest)       { r.AddrIsDefault = false }
func withoutNonce(r *pki.JoinRequest) { *r = pki.JoinRequest{Level: state.Level} }

func answering(tcp, udp string) callBack {
	return func(_ context.Context, addr netip.AddrPort, _ string, udpPort uint16) error {
		switch {
		case !strings.Contains(tcp, addr.Addr().String()):
			return errors.New("timeout")
		case udpPort != 0 && !strings.Contains(udp, addr.Addr().String()):
			return dialback.ErrUDP
		}
		return nil
	}
}

func TestTunnelKeyWaitsForNodesWithoutASession(t *testing.T) {
	now := time.Date(2026, 11, 1, 12, 0, 0, 0, time.UTC)
	downFor := func(d time.Duration) func(*state.Node) {
		return func(n *state.Node) {
			statetest.Down(n)
			n.DownSince = now.Add(-d)
		}
	}
	for name, c := range map[string]struct {
		node    func(*state.Node)
		rotates bool
	}{
		"connected":     {func(*state.Node) {}, true},
		"restarting":    {func(n *state.Node) { n.Restarting = true }, false},
		"down":          {downFor(time.Hour), false},
		"down for long": {downFor(maxKeyDelay + time.Hour), true},
	} {
		due := cluster(now.Add(-overlayKeyPeriod), "a")
		due.FeatureLevel = state.Level
		due.Transport = state.Transport{Encrypt: true, Step: assignment.EncryptAll}
		changes := planOverlayKey(statetest.View(due, statetest.Node("n", c.node)), now, []byte("new"))
		if (len(changes) > 0) != c.rotates {
			t.Errorf("%s: %d changes, want a rotation: %t", name, len(changes), c.rotates)
		}
	}
}

// An IPv4 cluster refuses this node, so the case cannot be tested through Join there.
func TestFillHostsWithIPv6(t *testing.T) {
	r := pki.JoinRequest{Addr: "[::]:2377"}
	fillHosts(&r, netip.MustParseAddr("fd00::7"))
	if r.Addr != "[fd00::7]:2377" {
		t.Errorf("address %s, want [fd00::7]:2377", r.Addr)
	}
}
