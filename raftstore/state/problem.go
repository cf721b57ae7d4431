package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
)

// KindProblem is the kind of Problem.
const KindProblem Kind = "problem"

// Problem is a problem that has not ended. It is stored so that it outlasts a leader, and every manager can list it.
type Problem struct {
	swarm.Meta
	Problem api.Problem
}

// Kind implements Object.
func (*Problem) Kind() Kind { return KindProblem }

// Key implements Object.
func (p *Problem) Key() string { return p.Problem.ID }

func (p *Problem) meta() *swarm.Meta { return &p.Meta }

func problemKind() kindSpec[*Problem] {
	return kindSpec[*Problem]{lowDisk: allowCreate}
}

// Problems yields all problems by ID.
func (v *View) Problems() iter.Seq[*Problem] { return tablePrefix(v.tables.problems, "") }

// Problem returns the problem with this ID, or nil.
func (v *View) Problem(id string) *Problem { return tableGet(v.tables.problems, id) }
