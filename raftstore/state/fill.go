package state

import (
	"slices"
	"strings"

	"shoal/internal/parallel"
)

// A snapshot comes in the order of Key. Objects that were put into each index as they
// come would land anywhere in it: with 1,000,000 tasks that took most of a restart,
// waiting for memory. So the indexes are filled at the end, each in its own order.

// add stores o, and leaves the indexes to fills.
func (t *table[T]) add(o Object) { t.rows.ReplaceOrInsert(row{key: o.Key(), object: o.(T)}) }

// fills yields what fills each index, which must be empty. They may run at once. It
// reports false when yield does.
func (t *table[T]) fills(yield func(fill func()) bool) bool {
	for _, x := range t.indexes {
		if !yield(func() { t.fill(x) }) {
			return false
		}
	}
	return true
}

func (t *table[T]) fill(x index[T]) {
	var rows []row
	t.rows.Ascend(func(r row) bool {
		x.keys(objectOf[T](r), func(key string) { rows = append(rows, row{key: key, object: r.object}) })
		return true
	})
	slices.SortFunc(rows, func(a, b row) int {
		if order := strings.Compare(a.key, b.key); order != 0 {
			return order
		}
		return x.tie(objectOf[T](a), objectOf[T](b))
	})
	// Rows in order leave each node half full, and those between them fill it up.
	for start := range 2 {
		for i := start; i < len(rows); i += 2 {
			x.tree.ReplaceOrInsert(rows[i])
		}
	}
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
