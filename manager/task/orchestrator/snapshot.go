package orchestrator

import (
	"time"

	"shoal/core/taskstate"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// snapshotPoll is how often a prepared task checks for its snapshot, which may be of another service's volume.
const snapshotPoll = 50 * time.Millisecond

// awaitSnapshot waits for the snapshot before a change that can convert data, or for its restore in a rollback.
func (p *planner) awaitSnapshot(_ *slot, t *state.Task) Wait {
	if t.Status.State >= taskstate.Assigned {
		return p.waitForData(t, WaitSnapshot, p.holdsBack(t))
	}
	isHeld, isKnown := p.heldUnplaced[t.Revision]
	if !isKnown {
		isHeld = p.holdsBack(t)
		p.heldUnplaced[t.Revision] = isHeld
	}
	return p.waitForData(t, WaitSnapshot, isHeld)
}

// changeOf uses the stored service, as whoever takes the snapshot does. p.svc may be pinned to another revision.
func (p *planner) changeOf(t *state.Task) *safeguard.Change {
	return safeguard.Of(p.view, p.view.Service(p.svc.ID), t.Revision)
}

func (p *planner) holdsBack(t *state.Task) bool {
	change := p.changeOf(t)
	return change != nil && change.HoldsBack(t)
}

// awaitPrecopy keeps a writer running until only its last changes remain to be copied.
func (p *planner) awaitPrecopy(_ *slot, next *state.Task) Wait {
	if len(next.Volumes) == 0 {
		return Wait{}
	}
	change := p.changeOf(next)
	return p.waitForData(next, WaitSnapshot, change != nil && change.KeepsPrevious(next))
}

// awaitRestore waits while a rollback or a rebuild restores the data of the stack.
func (p *planner) awaitRestore(_ *slot, t *state.Task) Wait {
	return p.waitForData(t, WaitRestore, safeguard.IsStackRestoring(p.view, p.svc))
}

func (p *planner) waitForData(t *state.Task, reason Reason, isClosed bool) Wait {
	if !isClosed || p.isPreview {
		return Wait{}
	}
	if t.Status.State == taskstate.Ready { // any other is planned again when it gets there
		p.wake(p.now.Add(snapshotPoll))
	}
	return Wait{Reason: reason}
}
