package filter

import (
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestNarrowLosesNothing: what is changed by what two wants do not have in common
// is what makes one of the other.
func TestNarrowLosesNothing(t *testing.T) { rapid.Check(t, narrowLosesNothing) }

// FuzzNarrow looks for two wants with which it is not.
func FuzzNarrow(f *testing.F) { f.Fuzz(rapid.MakeFuzz(narrowLosesNothing)) }

func narrowLosesNothing(t *rapid.T) {
	before, after := drawWant(t), drawWant(t)
	b, a := narrow(before, after)
	got, had, have := parts(before), parts(b), parts(a)
	for name, value := range had {
		if _, still := have[name]; !still {
			delete(got, name)
		} else if !reflect.DeepEqual(value, have[name]) {
			got[name] = have[name]
		}
	}
	for name, value := range have {
		if _, there := had[name]; !there {
			got[name] = value
		}
	}
	if want := parts(after); !reflect.DeepEqual(got, want) {
		t.Fatalf("from %+v\nto %+v:\ngot  %v\nwant %v", before, after, got, want)
	}
	// One backend can serve an address and several ports: it has stopped when it is in none of them.
	lost := doomed{minus(before.Known, after.Known), minus(backendsOf(before), backendsOf(after))}
	if got := ended(before, after); !reflect.DeepEqual(got, lost) {
		t.Fatalf("from %+v\nto %+v:\nconnections that end: %v\nwant %v", before, after, got, lost)
	}
}

// parts are the elements and chains of a table by name, with what is in them.
func parts(w Want) map[string]any {
	m := map[string]any{}
	for name, elements := range elementsOf(w) {
		for _, e := range elements {
			m[name+" "+string(e.Key)] = e.Val
		}
	}
	for name, t := range targetsOf(w) {
		m["chain "+name] = slices.Clone(t.backends)
	}
	return m
}

// drawWant is some of what few nodes and services can want, in order, each once.
func drawWant(t *rapid.T) (w Want) {
	addrs := func(what string) (list []netip.Addr) {
		for _, i := range some(t, what) {
			list = append(list, netip.AddrFrom4([4]byte{10, 0, 0, i}))
		}
		return list
	}
	for _, a := range addrs("VIPs") {
		w.VIPs = append(w.VIPs, VIP{Addr: a, Backends: addrs("backends")})
	}
	for _, i := range some(t, "ports") {
		p := Port{Protocol: "tcp", Port: uint16(i)}
		for _, a := range addrs("backends") {
			p.Backends = append(p.Backends, netip.AddrPortFrom(a, 80))
		}
		w.Ports = append(w.Ports, p)
	}
	w.Local, w.Known = addrs("local"), addrs("known")
	return w
}

func some(t *rapid.T, what string) []byte {
	return slices.Sorted(maps.Keys(rapid.MapOfN(rapid.ByteRange(1, 3), rapid.Just(true), 0, 3).Draw(t, what)))
}
