// Package released records when addresses were last released.
package released

import (
	"cmp"
	"net/netip"
	"slices"
)

// maxEntries bounds a history; the oldest release is forgotten first.
const maxEntries = 4096

// History is sorted by address. It is immutable, so that views can share it.
type History []entry

type entry struct {
	addr  netip.Addr
	index uint64
}

// At returns the index at which addr was last released, or 0.
func (h History) At(addr netip.Addr) uint64 {
	if i, ok := h.find(addr); ok {
		return h[i].index
	}
	return 0
}

func (h History) find(addr netip.Addr) (int, bool) {
	return slices.BinarySearchFunc(h, addr, func(e entry, a netip.Addr) int { return e.addr.Compare(a) })
}

// With returns a history in which addr was released at index.
func (h History) With(addr netip.Addr, index uint64) History {
	i, found := h.find(addr)
	rest := h[i:]
	if found {
		rest = rest[1:]
	}
	h = slices.Concat(h[:i], History{{addr, index}}, rest)
	if len(h) <= maxEntries {
		return h
	}
	oldest, _ := h.find(slices.MinFunc(h, func(a, b entry) int { return cmp.Compare(a.index, b.index) }).addr)
	return slices.Delete(h, oldest, oldest+1)
}
