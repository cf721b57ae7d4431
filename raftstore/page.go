package raftstore

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// boltPage is one page of a bolt file.
type boltPage struct {
	id     uint64
	branch bool
	keys   [][]byte
	below  []uint64 // of a branch: the page for each key
	values [][]byte // of a leaf, as are the flags
	flags  []uint32
	used   int // bytes
}

// parsePage reads a page, and takes nothing on trust: bolt puts the keys and
// values behind each other without gaps, so a damaged count or length shows.
func parsePage(data []byte) (*boltPage, error) {
	if len(data) < boltPageHeader {
		return nil, errBolt
	}
	order := binary.NativeEndian
	p := &boltPage{id: order.Uint64(data), branch: order.Uint16(data[8:]) == boltBranch}
	if kind := order.Uint16(data[8:]); kind != boltBranch && kind != boltLeaf {
		return nil, fmt.Errorf("unexpected page type %d: %w", kind, errBolt)
	}
	count := int(order.Uint16(data[10:]))
	p.used = boltPageHeader + count*boltLeafEntry // as long as that of a branch
	for i := range count {
		at := boltPageHeader + i*boltLeafEntry
		if at+boltLeafEntry > len(data) {
			return nil, errBolt
		}
		if err := p.add(data, at); err != nil {
			return nil, fmt.Errorf("record %d: %w", i, err)
		}
	}
	return p, nil
}

// add reads the record whose place and lengths are noted at.
func (p *boltPage) add(data []byte, at int) error {
	order, entry := binary.NativeEndian, data[at:at+boltLeafEntry]
	var flags, place, keySize, valueSize uint32
	if p.branch {
		place, keySize = order.Uint32(entry), order.Uint32(entry[4:])
		p.below = append(p.below, order.Uint64(entry[8:]))
	} else {
		flags, place, keySize, valueSize = order.Uint32(entry), order.Uint32(entry[4:]), order.Uint32(entry[8:]), order.Uint32(entry[12:])
	}
	value := p.used + int(keySize)
	end := value + int(valueSize)
	if at+int(place) != p.used || keySize == 0 || end > len(data) {
		return errBolt
	}
	key := data[p.used:value]
	if n := len(p.keys); n > 0 && bytes.Compare(p.keys[n-1], key) >= 0 {
		return fmt.Errorf("keys are out of order: %w", errBolt)
	}
	p.keys, p.values, p.flags = append(p.keys, key), append(p.values, data[value:end]), append(p.flags, flags)
	p.used = end
	return nil
}

// each calls f for all records of a leaf.
func (p *boltPage) each(f func(key, value []byte, flags uint32) error) error {
	for i, key := range p.keys {
		if err := f(key, p.values[i], p.flags[i]); err != nil {
			return err
		}
	}
	return nil
}
