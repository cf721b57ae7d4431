package source

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strconv"
)

// The length of an address says of which kind it is.
const (
	ipv4Bytes = 4
	macBytes  = 6
	ipv6Bytes = 16
)

// setConfined has the indexes of the ports that may send only from their own addresses.
const setConfined = "confined"

// setPresent has the indexes of the ports that existed when the daemon stopped.
const setPresent = "present"

// setTaken names the set of the addresses that have an owner.
func setTaken(addrBytes int) string { return "taken" + strconv.Itoa(8*addrBytes) }

// setOwn names the set of the indexes of ports, each with an address that it may send from.
func setOwn(addrBytes int) string { return "own" + strconv.Itoa(8*addrBytes) }

// element is a key in a set of the table.
type element struct{ set, key string }

type elements map[element]bool

func (e elements) take(addr []byte) { e[element{setTaken(len(addr)), string(addr)}] = true }

func (e elements) allow(index, addr []byte) {
	const registerBytes = 4
	padding := make([]byte, -len(addr)&(registerBytes-1))
	e[element{setOwn(len(addr)), string(slices.Concat(index, addr, padding))}] = true
}

func indexKey(index int) []byte {
	return binary.NativeEndian.AppendUint32(nil, uint32(index)) //nolint:gosec // an index is positive
}

// elementsOf returns the content of all sets. ports are keyed by their index.
func elementsOf(w Want, ports map[int]port) elements {
	e := elements{}
	for _, a := range w.Addrs {
		e.take(a.AsSlice())
	}
	for _, mac := range w.MACs {
		e.take(mac[:])
	}
	// A container on several networks may send from each of its addresses on each interface.
	byNamespace := map[int][]netip.Addr{}
	for _, p := range ports {
		byNamespace[p.namespace] = append(byNamespace[p.namespace], p.addrs...)
	}
	for number, p := range ports {
		index := indexKey(number)
		e.take(p.mac)
		e.allow(index, p.mac)
		for _, a := range byNamespace[p.namespace] {
			e.take(a.AsSlice())
			e.allow(index, a.AsSlice())
		}
		if p.isIn(w.Confined) && !p.isRouter {
			e[element{setConfined, string(index)}] = true
		}
	}
	return e
}

// without returns the elements that other lacks.
func (e elements) without(other elements) elements {
	rest := elements{}
	for key := range e {
		if !other[key] {
			rest[key] = true
		}
	}
	return rest
}
