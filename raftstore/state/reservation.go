package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"
)

// KindReservation is the kind of Reservation.
const KindReservation Kind = "reservation"

// Reservation keeps a name that a setting refers to for the stack that has last had an object of that name.
type Reservation struct {
	Name string // KIND/NAME
	swarm.Meta
	Stack string `json:",omitempty"`
	// Referrers have or had a setting with the name, which a rollback can restore.
	Referrers []Referrer `json:",omitempty"`
}

// Referrer is a stack, or a service outside stacks.
type Referrer struct {
	Stack     string `json:",omitempty"`
	ServiceID string `json:",omitempty"`
}

// Kind implements Object.
func (*Reservation) Kind() Kind { return KindReservation }

// Key implements Object.
func (r *Reservation) Key() string { return r.Name }

func (r *Reservation) meta() *swarm.Meta { return &r.Meta }

func reservationKind() kindSpec[*Reservation] {
	return kindSpec[*Reservation]{lowDisk: allowCreate}
}

// Reservation returns the reservation with this key, or nil.
func (v *View) Reservation(key string) *Reservation { return tableGet(v.tables.reservations, key) }

// Reservations yields all reservations.
func (v *View) Reservations() iter.Seq[*Reservation] { return tablePrefix(v.tables.reservations, "") }
