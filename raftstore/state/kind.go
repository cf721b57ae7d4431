package state

import (
	"fmt"
	"reflect"
	"sync"

	"shoal/api"
)

// kindSpec is what the file of a kind declares about it.
type kindSpec[T pointer] struct {
	level   int            // the feature level that introduces the kind; 0: api.OldestLevel has it
	lowDisk lowDiskPolicy  // required
	name    func(T) string // the name that users know; nil: the key
	indexes []index[T]
}

// lowDiskPolicy decides whether a user request may create an object while the
// leader's disk is nearly full. Updates and deletions are always accepted.
type lowDiskPolicy int

const (
	// refuseCreate is for objects that users create explicitly.
	refuseCreate lowDiskPolicy = iota + 1
	// allowCreate is for objects that updates, deletions and repairs depend on.
	allowCreate
)

// kindInfo is a registered kind, with its type erased.
type kindInfo struct {
	name    Kind
	level   int
	lowDisk lowDiskPolicy
	gates   func() []gate // computed on first use, which client commands never reach

	newObject   func() Object
	cloneObject func(Object) Object // shallow
	objectName  func(Object) string

	table       func(*tables) anyTable
	initTable   func(*tables)
	cloneTable  func(*tables)
	filterTable func(*tables, Filter)
}

// register binds a kind to its field in tables.
func register[S any, T interface {
	*S
	pointer
}](spec kindSpec[T], field func(*tables) **table[T]) *kindInfo {
	name := T(new(S)).Kind()
	if spec.lowDisk == 0 {
		panic(fmt.Sprintf("kind %s must declare lowDisk", name))
	}
	if spec.name == nil {
		spec.name = T.Key
	}
	return &kindInfo{
		name: name, level: max(spec.level, api.OldestLevel), lowDisk: spec.lowDisk,
		gates:       sync.OnceValue(func() []gate { return gatesOf(reflect.TypeFor[S]()) }),
		newObject:   func() Object { return T(new(S)) },
		cloneObject: func(o Object) Object { c := *o.(T); return T(&c) },
		objectName:  func(o Object) string { return spec.name(o.(T)) },
		table:       func(t *tables) anyTable { return opsOf(*field(t)) },
		initTable:   func(t *tables) { *field(t) = newTable(spec.indexes...) },
		cloneTable:  func(t *tables) { *field(t) = opsOf(*field(t)).clone() },
		filterTable: func(t *tables, f Filter) { *field(t) = opsOf(*field(t)).filtered(f) },
	}
}

//nolint:gochecknoglobals // immutable
var kindByName = func() map[Kind]*kindInfo {
	m := map[Kind]*kindInfo{}
	for _, k := range kinds {
		m[k.name] = k
	}
	return m
}()

// newObject returns an empty object of kind k to decode into.
func newObject(k Kind) (Object, error) {
	if info := kindByName[k]; info != nil {
		return info.newObject(), nil
	}
	return nil, fmt.Errorf("unknown kind %q: %w: upgrade this manager", k, ErrNewer)
}

func newTables() (t tables) {
	for _, k := range kinds {
		k.initTable(&t)
	}
	t.hostNetworks = new(hostNetworks)
	return t
}

// of returns the table of a kind, nil for a kind that there is not.
func (t *tables) of(k Kind) anyTable {
	if info := kindByName[k]; info != nil {
		return info.table(t)
	}
	return nil
}

// CreatesUserObject reports whether c adds to v an object of a kind that users may
// not create while the leader's disk is nearly full.
func (c Change) CreatesUserObject(v *View) bool {
	return c.put != nil && kindByName[c.kind].lowDisk == refuseCreate && v.tables.of(c.kind).lookup(c.key) == nil
}
