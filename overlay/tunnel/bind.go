package tunnel

import (
	"reflect"
	"sync/atomic"

	"golang.zx2c4.com/wireguard/conn"
)

// dualStackBind holds the UDP sockets of WireGuard in user space.
//
// One conn.StdNetBind cannot send to both address families. It pools destination addresses, and after an
// IPv4 packet it overwrites only 4 bytes of the next IPv6 address, so that packet goes to the wrong host.
// Each family therefore sends through its own StdNetBind.
//
// wireguard-go watches routes only for its own bind type. That matters only before Linux 5.12, where it
// remembers a source address for each peer: after a route change, its 15-second timer resets that address.
type dualStackBind struct{ current atomic.Pointer[familyBinds] }

// familyBinds share their sockets, but not their pools. ipv4 owns the sockets and receives from both.
type familyBinds struct{ ipv4, ipv6 conn.Bind }

func newDualStackBind() *dualStackBind {
	b := &dualStackBind{}
	b.current.Store(newFamilyBinds())
	return b
}

func newFamilyBinds() *familyBinds {
	return &familyBinds{ipv4: conn.NewStdNetBind(), ipv6: conn.NewStdNetBind()}
}

func (b *dualStackBind) Open(port uint16) ([]conn.ReceiveFunc, uint16, error) {
	binds := newFamilyBinds()
	receivers, boundPort, err := binds.ipv4.Open(port)
	if err != nil {
		return nil, 0, err
	}
	// A second bind cannot open the same port, and the sockets are not exported, so the struct is copied.
	// That is safe only here: its mutex is free, its pools are unused, and no other goroutine has it.
	reflect.ValueOf(binds.ipv6).Elem().Set(reflect.ValueOf(binds.ipv4).Elem())
	b.current.Store(binds)
	for i, receive := range receivers {
		receivers[i] = releasingReceiver(receive)
	}
	return receivers, boundPort, nil
}

func (b *dualStackBind) Send(packets [][]byte, to conn.Endpoint) error {
	binds := b.current.Load()
	if to.DstIP().Is6() {
		return binds.ipv6.Send(packets, to)
	}
	return binds.ipv4.Send(packets, to)
}

func (b *dualStackBind) Close() error { return b.current.Load().ipv4.Close() }

func (b *dualStackBind) SetMark(mark uint32) error { return b.current.Load().ipv4.SetMark(mark) }

func (b *dualStackBind) BatchSize() int { return b.current.Load().ipv4.BatchSize() }

func (b *dualStackBind) ParseEndpoint(text string) (conn.Endpoint, error) {
	return b.current.Load().ipv4.ParseEndpoint(text)
}
