package state

import (
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/notify"
)

// KindDestination is the kind of Destination.
const KindDestination Kind = "destination"

// Destination receives notifications.
type Destination struct {
	swarm.Meta
	Spec     notify.Spec // secret
	Delivery Delivery    `json:",omitzero"`
}

// Delivery is what a destination has been sent, and what it has yet to be sent.
type Delivery struct {
	Problems []TrackedProblem `json:",omitempty"`
	// Outbox is stored before it is sent, so that every leader sends it with the same ID.
	Outbox   *notify.Message `json:",omitempty"`
	Attempts int             `json:",omitempty"`
	RetryAt  time.Time       `json:",omitzero"`
	Error    string          `json:",omitempty"`
	SentAt   time.Time       `json:",omitzero"`
}

// TrackedProblem is a problem that lasts, or has ended recently.
type TrackedProblem struct {
	Key     string
	Problem notify.Problem
	// Reported is the status in the last message, and ChangedAt when the status began to differ from it.
	Reported  notify.Status `json:",omitempty"`
	ChangedAt time.Time
	// Flapping means that it has returned soon after it ended.
	Flapping bool `json:",omitempty"`
	// Variants identify the causes and versions with which it was announced, separated by spaces.
	Variants string `json:",omitempty"`
}

// Kind implements Object.
func (*Destination) Kind() Kind { return KindDestination }

// Key implements Object.
func (d *Destination) Key() string { return d.Spec.Name }

func (d *Destination) meta() *swarm.Meta { return &d.Meta }

func destinationKind() kindSpec[*Destination] {
	return kindSpec[*Destination]{lowDisk: refuseCreate}
}

// Destination returns the destination with this name, or nil.
func (v *View) Destination(name string) *Destination { return tableGet(v.tables.destinations, name) }

// Destinations yields all destinations by name.
func (v *View) Destinations() iter.Seq[*Destination] { return tablePrefix(v.tables.destinations, "") }
