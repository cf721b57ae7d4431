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

	shared bool // the tree belongs to an earlier table
}

// table holds the objects of one kind. It is changed only between clone and
// the view that it becomes part of.
//
// Neither table nor index may have methods. A View contains them, so the compiler would
// instantiate each method for every kind in every package that uses a View.
type table[T pointer] struct {
	cloning *sync.Mutex        // shared with all clones
	rows    *btree.BTreeG[row] // by Key
	indexes []index[T]
	show    Filter

	oldKeys, newKeys keyBuffer // for reindex
}

// tableOps is a table with the methods that the registry of kinds needs.
type tableOps[T pointer] table[T]

func opsOf[T pointer](t *table[T]) *tableOps[T] { return (*tableOps[T])(t) }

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
	return &table[T]{cloning: new(sync.Mutex), rows: rows, indexes: indexes}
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
func (t *tableOps[T]) clone() *table[T] {
	c := &table[T]{cloning: t.cloning, rows: t.cloneTree(t.rows), indexes: slices.Clone(t.indexes), show: t.show}
	for i := range c.indexes {
		c.indexes[i].shared = true
	}
	return c
}

// Views share the trees in which they do not differ, and cloning a tree marks
// its nodes as shared, in the original too: hence the lock. Reading needs none.
func (t *tableOps[T]) cloneTree(tree *btree.BTreeG[row]) *btree.BTreeG[row] {
	t.cloning.Lock()
	defer t.cloning.Unlock()
	return tree.Clone()
}

// tableGet returns the object with this Key, or nil.
func tableGet[T pointer](t *table[T], key string) (found T) {
	found, _ = lookup(t.rows, t.show, key).(T)
	return found
}

// put stores o and returns the object that it replaces, if there is one.
func (t *tableOps[T]) put(o T) (old T, replaced bool) {
	before, replaced := t.rows.ReplaceOrInsert(row{key: o.Key(), object: o})
	t.reindex(objectOf[T](before), o)
	return objectOf[T](before), replaced
}

// delete removes the object with a key and returns it, if there is one.
func (t *tableOps[T]) delete(key string) (old T, found bool) {
	var none T
	before, found := t.rows.Delete(row{key: key})
	t.reindex(objectOf[T](before), none)
	return objectOf[T](before), found
}

// reindex puts after in place of before in every index. Either may be nil. Most changes
// leave an object where it stands, and then its row is written to once.
func (t *tableOps[T]) reindex(before, after T) {
	for i := range t.indexes {
		x := &t.indexes[i]
		newKeys := indexKeys(x, after, &t.newKeys)
		for _, key := range indexKeys(x, before, &t.oldKeys) {
			if !slices.Contains(newKeys, key) || x.tie(before, after) != 0 {
				t.writable(x).Delete(row{key: key, object: before})
			}
		}
		for _, key := range newKeys {
			t.writable(x).ReplaceOrInsert(row{key: key, object: after})
		}
	}
}

// writable returns the tree of an index, which it clones if other tables use it too.
func (t *tableOps[T]) writable(x *index[T]) *btree.BTreeG[row] {
	if x.shared {
		x.tree, x.shared = t.cloneTree(x.tree), false
	}
	return x.tree
}

// keyBuffer collects keys without an allocation for each object.
type keyBuffer struct {
	keys []string
	add  func(key string)
}

// indexKeys returns the keys of o, which may be nil. They are valid until buf is used again.
func indexKeys[T pointer](x *index[T], o T, buf *keyBuffer) []string {
	var none T
	if o == none {
		return nil
	}
	if buf.add == nil {
		buf.add = func(key string) { buf.keys = append(buf.keys, key) }
	}
	buf.keys = buf.keys[:0]
	x.keys(o, buf.add)
	return buf.keys
}

// tablePrefix yields the objects whose Key begins with prefix, in order.
func tablePrefix[T pointer](t *table[T], prefix string) iter.Seq[T] {
	return under[T](t.rows, t.show, prefix)
}

// indexPrefix yields the objects whose key begins with prefix, in order.
func indexPrefix[T pointer](x index[T], prefix string) iter.Seq[T] {
	return under[T](x.tree, x.show, prefix)
}

func under[T pointer](tree *btree.BTreeG[row], show Filter, prefix string) iter.Seq[T] {
	return func(yield func(T) bool) {
		tree.AscendGreaterOrEqual(row{key: prefix}, func(r row) bool {
			return strings.HasPrefix(r.key, prefix) && offer(show, r, yield)
		})
	}
}

// indexEqual yields the objects with this key in order.
func indexEqual[T pointer](x index[T], key string) iter.Seq[T] {
	return func(yield func(T) bool) {
		x.tree.AscendGreaterOrEqual(row{key: key}, func(r row) bool {
			return r.key == key && offer(x.show, r, yield)
		})
	}
}

// indexFrom yields the objects with this key from the one that start would be
// beside, in order.
func indexFrom[T pointer](x index[T], key string, start T) iter.Seq[T] {
	return func(yield func(T) bool) {
		x.tree.AscendGreaterOrEqual(row{key: key, object: start}, func(r row) bool {
			return r.key == key && offer(x.show, r, yield)
		})
	}
}

// indexDistinct yields the keys that there are, each once, in order. What it costs
// follows their number, not that of the objects.
func indexDistinct[T pointer](x index[T]) iter.Seq[string] {
	return func(yield func(string) bool) {
		for next, found := "", true; found; next += "\x00" { // the least key after next
			found = false
			x.tree.AscendGreaterOrEqual(row{key: next}, func(r row) bool {
				next, found = r.key, true
				return false
			})
			if found && (x.show == nil || indexHas(x, next)) && !yield(next) {
				return
			}
		}
	}
}

// apply carries out a change and says what it did; neither Old nor New is set
// if that is nothing.
func (t *tableOps[T]) apply(c Change) (e Event) {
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

func (t *tableOps[T]) lookup(key string) Object { return lookup(t.rows, t.show, key) }

func lookup(rows *btree.BTreeG[row], show Filter, key string) Object {
	r, ok := rows.Get(row{key: key})
	if !ok {
		return nil
	}
	return show.apply(r.object)
}

func (t *tableOps[T]) all(yield func(Object) bool) {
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
