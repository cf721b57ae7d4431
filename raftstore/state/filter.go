package state

// Filter returns an object as a reader may see it: unchanged, as a redacted copy with
// the same keys, or nil to hide it.
type Filter func(Object) Object

func (f Filter) apply(o Object) Object {
	if f == nil {
		return o
	}
	return f(o)
}

// Filtered returns a view whose lookups and lists pass every object through f. It
// copies no objects and has no history. Counts are those of the whole state.
func (v *View) Filtered(f Filter) *View {
	whole := v.Whole()
	filtered := &View{tables: whole.tables, index: whole.index, whole: whole}
	for _, k := range kinds {
		k.filterTable(&filtered.tables, f)
	}
	return filtered
}

// Whole returns the view that v was filtered from, or else v.
func (v *View) Whole() *View {
	if v.whole != nil {
		return v.whole
	}
	return v
}

// Object returns the object with this kind and key, or nil.
func (v *View) Object(k Kind, key string) Object { return v.tables.of(k).lookup(key) }

func (t *tableOps[T]) filtered(f Filter) *table[T] {
	c := t.clone()
	c.show = f
	for i := range c.indexes {
		c.indexes[i].show = f
	}
	return c
}

// offer yields the object of a row unless it is hidden, and reports whether to continue.
func offer[T Object](show Filter, r row, yield func(T) bool) bool {
	o, ok := show.apply(r.object).(T)
	return !ok || yield(o)
}

// indexHas reports whether any visible object has this key.
func indexHas[T pointer](x index[T], key string) bool {
	var none T
	return first(indexEqual(x, key)) != none
}
