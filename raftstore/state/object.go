// Package state is the replicated state of a cluster: its objects, the tables
// and indexes they live in, and the changes that move it from one index to
// the next.
//
// It is pure: no clock, randomness, I/O, logger or goroutine, and it knows
// nothing of Raft. Two replicas that apply the same entries hold equal state.
// Stored objects are immutable: whoever wants to change one puts a copy.
package state

import (
	"cmp"

	"github.com/docker/docker/api/types/swarm"
)

// Kind names a table. The names are written to logs and snapshots: never
// rename or reuse one.
type Kind string

// Object is one stored thing. Its implementations are pointers to the structs
// of this package.
type Object interface {
	Kind() Kind
	// Key identifies the object among those of its kind.
	Key() string
	meta() *swarm.Meta
}

// NameOf is what users call an object: its name if it has one, else its key. ""
// if there is no such object.
func (v *View) NameOf(k Kind, key string) string {
	o := v.tables.of(k).lookup(key)
	if o == nil {
		return ""
	}
	return nameOf(o)
}

// Name is what users call the object that c is about, as v has it or c puts it.
func (c Change) Name(v *View) string {
	if c.put != nil {
		return nameOf(c.put)
	}
	if name := v.NameOf(c.kind, c.key); name != "" {
		return name
	}
	return c.key
}

func nameOf(o Object) string { return cmp.Or(kindByName[o.Kind()].objectName(o), o.Key()) }
