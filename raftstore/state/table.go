package state

import (
	"iter"
	"slices"
	"strings"
	"sync"

	"github.com/google/btree"
)

// degree of the B-trees: nodes of 31 rows at most. Small ones make a single
// change cheap, as it copies the nodes on its path.
const degree = 16

// byName is the position of the name index of services, networks, secrets and configs.
const byName = 0

// pointer is a pointer to an object of one kind; nil is none.
type pointer interface {
	comparable
	Object
}

// row is an object under the key that a tree sorts it by. In an index, a row without an
// object comes before all others with its key: it is where a scan starts.
//
// It has no type parameter: the compiler would instantiate the B-tree for every kind,
// and again in every package that imports this one.
type row struct {
	key    string
	object Object
}

// objectOf returns the object of a row, or nil.
func objectOf[T pointer](r row) T {
	o, _ := r.object.(T)
	return o
}

// index is a tree of the objects that have a key, sorted by key, then by tie.
// An object may have several keys, and must not yield one of them twice.
type index[T pointer] struct {
	tree *btree.BTreeG[row]
	keys func(o T, yield func(key string))
	tie  func(a, b T) int
	show Filter
}

// table holds the objects of one kind. It is changed only between clone and
// the view that it becomes part of.
type table[T pointer] struct {
	cloning sync.Mutex
	rows    *btree.BTreeG[row] // by Key
	indexes []index[T]
	show    Filter
}

func byKey[T pointer](a, b T) int { return strings.Compare(a.Key(), b.Key()) }

// newTree sorts by key, then by tie.
func newTree[T pointer](tie func(a, b T) int) *btree.BTreeG[row] {
	return btree.NewG(degree, func(a, b row) bool {
		order := strings.Compare(a.key, b.key)
		switch {
		case order != 0:
			return order < 0
		case a.object == nil || b.object == nil:
			return a.object == nil && b.object != nil
		}
		return tie(objectOf[T](a), objectOf[T](b)) < 0
	})
}

func newTable[T pointer](indexes ...index[T]) *table[T] {
	rows := btree.NewG(degree, func(a, b row) bool { return a.key < b.key })
	indexes = slices.Clone(indexes)
	for i := range indexes {
		indexes[i].tree = newTree(indexes[i].tie)
	}
	return &table[T]{rows: rows, indexes: indexes}
}

// newIndex sorts the objects for which key is ok by key, then by tie, which
// must tell any two of them apart; nil: by Key.
func newIndex[T pointer](key func(T) (string, bool), tie func(a, b T) int) index[T] {
	if tie == nil {
		tie = byKey[T]
	}
	return index[T]{tie: tie, keys: func(o T, yield func(string)) {
		if k, ok := key(o); ok {
			yield(k)
		}
	}}
}

// newMultiIndex sorts the objects by each of their keys, then by Key.
func newMultiIndex[T pointer](keys func(T, func(string))) index[T] {
	return index[T]{tie: byKey[T], keys: keys}
}

// clone returns a table that can be changed while this one stays as it is.
// Views share the tables in which they do not differ, and cloning a tree marks
// its nodes as shared, in the original too: hence the lock. Reading needs none.
func (t *table[T]) clone() *table[T] {
	t.cloning.Lock()
	defer t.cloning.Unlock()
	c := &table[T]{rows: t.rows.Clone(), indexes: make([]index[T], len(t.indexes)), show: t.show}
	for i, x := range t.indexes {
		c.indexes[i] = index[T]{tree: x.tree.Clone(), keys: x.keys, tie: x.tie, show: x.show}
	}
	return c
}

func (t *table[T]) get(key string) (found T) {
	found, _ = t.lookup(key).(T)
	return found
}

// put stores o and returns the object that it replaces, if there is one.
func (t *table[T]) put(o T) (old T, replaced bool) {
	before, replaced := t.rows.ReplaceOrInsert(row{key: o.Key(), object: o})
	for _, x := range t.indexes {
		if replaced {
			x.replace(objectOf[T](before), o)
		} else {
			x.insert(o)
		}
	}
	return objectOf[T](before), replaced
}

// delete removes the object with a key and returns it, if there is one.
func (t *table[T]) delete(key string) (old T, found bool) {
	before, found := t.rows.Delete(row{key: key})
	if found {
		for _, x := range t.indexes {
			x.remove(objectOf[T](before))
		}
	}
	return objectOf[T](before), found
}

func (x index[T]) insert(o T) {
	x.keys(o, func(key string) { x.tree.ReplaceOrInsert(row{key: key, object: o}) })
}

// replace puts o in place of before. Most changes leave an object where it stands, and
// then its row is written to once.
func (x index[T]) replace(before, o T) {
	if x.tie(before, o) != 0 {
		x.remove(before)
		x.insert(o)
		return
	}
	var few [4]string
	stay := few[:0]
	x.keys(o, func(key string) {
		stay = append(stay, key)
		x.tree.ReplaceOrInsert(row{key: key, object: o})
	})
	x.keys(before, func(key string) {
		if !slices.Contains(stay, key) {
			x.tree.Delete(row{key: key, object: before})
		}
	})
}

func (x index[T]) remove(o T) {
	x.keys(o, func(key string) { x.tree.Delete(row{key: key, object: o}) })
}

// prefix yields the objects whose Key begins with prefix, in order.
func (t *table[T]) prefix(prefix string) iter.Seq[T] { return under[T](t.rows, t.show, prefix) }

// prefix yields the objects whose key begins with prefix, in order.
func (x index[T]) prefix(prefix string) iter.Seq[T] { return under[T](x.tree, x.show, prefix) }

func under[T pointer](tree *btree.BTreeG[row], show Filter, prefix string) iter.Seq[T] {
	return func(yield func(T) bool) {
		tree.AscendGreaterOrEqual(row{key: prefix}, func(r row) bool {
			return strings.HasPrefix(r.key, prefix) && offer(show, r, yield)
		})
	}
}

// equal yields the objects with this key in order.
func (x index[T]) equal(key string) iter.Seq[T] {
	return func(yield func(T) bool) {
		x.tree.AscendGreaterOrEqual(row{key: key}, func(r row) bool {
			return r.key == key && offer(x.show, r, yield)
		})
	}
}

// from yields the objects with this key from the one that start would be
// beside, in order.
func (x index[T]) from(key string, start T) iter.Seq[T] {
	return func(yield func(T) bool) {
		x.tree.AscendGreaterOrEqual(row{key: key, object: start}, func(r row) bool {
			return r.key == key && offer(x.show, r, yield)
		})
	}
}

// distinct yields the keys that there are, each once, in order. What it costs
// follows their number, not that of the objects.
func (x index[T]) distinct() iter.Seq[string] {
	return func(yield func(string) bool) {
		for next, found := "", true; found; next += "\x00" { // the least key after next
			found = false
			x.tree.AscendGreaterOrEqual(row{key: next}, func(r row) bool {
				next, found = r.key, true
				return false
			})
			if found && (x.show == nil || x.has(next)) && !yield(next) {
				return
			}
		}
	}
}

// apply carries out a change and says what it did; neither Old nor New is set
// if that is nothing.
func (t *table[T]) apply(c Change) (e Event) {
	if c.put != nil {
		e.New = c.put
		if old, ok := t.put(c.put.(T)); ok {
			e.Old = old
		}
		return e
	}
	if old, ok := t.delete(c.key); ok {
		e.Old, e.deleted = old, c.at
	}
	return e
}

func (t *table[T]) lookup(key string) Object {
	r, ok := t.rows.Get(row{key: key})
	if !ok {
		return nil
	}
	return t.show.apply(r.object)
}

func (t *table[T]) all(yield func(Object) bool) {
	t.rows.Ascend(func(r row) bool { return offer(t.show, r, yield) })
}

// anyTable is a table whose kind does not matter.
type anyTable interface {
	apply(Change) Event
	lookup(key string) Object
	all(yield func(Object) bool)
	add(Object)
	fills(yield func(fill func()) bool) bool
}
