package state

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"shoal/raftstore/state/parallel"
)

// A snapshot comes in the order of Key. Objects that were put into each index as they
// come would land anywhere in it: with 1,000,000 tasks that took most of a restart,
// waiting for memory. So the indexes are filled at the end, each in its own order.

// add stores o, and leaves the indexes to fills.
func (t *tableOps[T]) add(o Object) { t.rows.ReplaceOrInsert(row{key: o.Key(), object: o.(T)}) }

// fills yields what fills each index, which must be empty. They may run at once. It
// reports false when yield does.
func (t *tableOps[T]) fills(yield func(fill func()) bool) bool {
	for _, x := range t.indexes {
		if !yield(func() { t.fill(x) }) {
			return false
		}
	}
	return true
}

// fillBlock is how many rows are inserted together. Their objects fit in the processor's cache.
const fillBlock = 512

func (t *tableOps[T]) fill(x index[T]) {
	for block := range slices.Chunk(t.sortedRows(x), fillBlock) {
		// Rows in order leave each node half full, and those between them fill it up.
		for start := range 2 {
			for i := start; i < len(block); i += 2 {
				x.tree.ReplaceOrInsert(block[i].row)
			}
		}
	}
}

// sortableRow can be sorted approximately without following its pointers.
type sortableRow struct {
	row
	head     uint64 // the first bytes of the key
	position int    // in the table
}

// sortedRows returns the rows of an index in its order.
func (t *tableOps[T]) sortedRows(x index[T]) (rows []sortableRow) {
	var keys keyBuffer
	t.rows.Ascend(func(r row) bool {
		for _, key := range indexKeys(&x, objectOf[T](r), &keys) {
			if rows == nil {
				rows = make([]sortableRow, 0, t.rows.Len())
			}
			var head [8]byte
			copy(head[:], key)
			rows = append(rows, sortableRow{row{key, r.object}, binary.BigEndian.Uint64(head[:]), len(rows)})
		}
		return true
	})
	slices.SortFunc(rows, func(a, b sortableRow) int {
		if a.head != b.head {
			return cmp.Compare(a.head, b.head)
		}
		return a.position - b.position
	})
	// Most runs with one head are in order now, which a sort finds out in one pass.
	for start, end := 0, 0; start < len(rows); start = end {
		for end < len(rows) && rows[end].head == rows[start].head {
			end++
		}
		slices.SortFunc(rows[start:end], func(a, b sortableRow) int {
			if order := strings.Compare(a.key, b.key); order != 0 {
				return order
			}
			return x.tie(objectOf[T](a.row), objectOf[T](b.row))
		})
	}
	return rows
}

// fill fills the indexes of all tables.
func (t *tables) fill() {
	fills := func(yield func(func()) bool) {
		for _, k := range kinds {
			if !k.table(t).fills(yield) {
				return
			}
		}
	}
	for range parallel.Map(fills, func(fill func()) struct{} { fill(); return struct{}{} }) {
	}
}
