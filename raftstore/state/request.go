package state

import (
	"cmp"
	"iter"

	"github.com/docker/docker/api/types/swarm"
)

// KindRequest is the kind of Request.
const KindRequest Kind = "request"

// Request is the outcome of a write that carried a request id, so that the
// write can be repeated when its answer was lost.
type Request struct {
	ID string
	swarm.Meta
	Status int    // HTTP status
	Body   []byte `json:",omitempty"`
}

// Kind implements Object.
func (*Request) Kind() Kind { return KindRequest }

// Key implements Object.
func (r *Request) Key() string { return r.ID }

func (r *Request) meta() *swarm.Meta { return &r.Meta }

// Positions of the indexes in the table.
const (
	byAge = 0 // of requests
)

func requestKind() kindSpec[*Request] {
	return kindSpec[*Request]{
		lowDisk: allowCreate,
		indexes: []index[*Request]{
			newIndex(func(*Request) (string, bool) { return "", true }, func(a, b *Request) int {
				return cmp.Or(cmp.Compare(a.Version.Index, b.Version.Index), cmp.Compare(a.ID, b.ID))
			}),
		},
	}
}

// Request returns the outcome of the request with this id, or nil.
func (v *View) Request(id string) *Request { return tableGet(v.tables.requests, id) }

// RequestsByAge yields the remembered requests, oldest first.
func (v *View) RequestsByAge() iter.Seq[*Request] {
	return indexEqual(v.tables.requests.indexes[byAge], "")
}
