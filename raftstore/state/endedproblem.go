package state

import (
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
)

// KindEndedProblem is the kind of EndedProblem.
const KindEndedProblem Kind = "endedproblem"

// The bounds of ended problems. One stack, or the nodes together, cannot displace all others.
const (
	MaxEndedProblems        = 1000
	MaxEndedProblemsOfStack = 200
)

// EndedProblem is a Problem after its end, which is UpdatedAt. It is a kind of its own, because controllers act on
// every Problem.
type EndedProblem struct {
	swarm.Meta
	Problem api.Problem
}

// Kind implements Object.
func (*EndedProblem) Kind() Kind { return KindEndedProblem }

// Key implements Object.
func (p *EndedProblem) Key() string {
	return p.Problem.ID + "@" + p.Problem.StartedAt.UTC().Format(time.RFC3339Nano)
}

func (p *EndedProblem) meta() *swarm.Meta { return &p.Meta }

func endedProblemKind() kindSpec[*EndedProblem] {
	return kindSpec[*EndedProblem]{lowDisk: allowCreate}
}

// EndedProblems yields the ended problems by ID.
func (v *View) EndedProblems() iter.Seq[*EndedProblem] {
	return tablePrefix(v.tables.endedProblems, "")
}
