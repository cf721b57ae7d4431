package state

import (
	"github.com/docker/docker/api/types/swarm"
)

// KindTrial is the kind of Trial.
const KindTrial Kind = "trial"

// Trial is an object that no release writes, so that a daemon of the next level
// can be played today: tests see with it what mixed versions do.
type Trial struct {
	ID string
	swarm.Meta
}

// Kind implements Object.
func (*Trial) Kind() Kind { return KindTrial }

// Key implements Object.
func (t *Trial) Key() string { return t.ID }

func (t *Trial) meta() *swarm.Meta { return &t.Meta }

func trialKind() kindSpec[*Trial] {
	return kindSpec[*Trial]{
		level:   Level + 1,
		lowDisk: allowCreate,
	}
}

// Trial returns the trial with an id, nil if there is none.
func (v *View) Trial(id string) *Trial { return tableGet(v.tables.trials, id) }
