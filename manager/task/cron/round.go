package cron

import (
	"cmp"
	"slices"
	"time"

	"shoal/api/jobspec"
	"shoal/raftstore/state"
)

// predecessor is the newest run of a job that another one follows.
type predecessor struct {
	name               string
	startedAt, endedAt time.Time
	isActive           bool
	hasSucceeded       bool
	isManual           bool
	// nextAt is its first scheduled time after startedAt, and period the time to the one after that. Both may be zero.
	nextAt time.Time
	period time.Duration
}

// round has the newest runs of all predecessors of a job.
type round []predecessor

func roundOf(v *state.View, names []string) (r round) {
	for _, name := range names {
		p := predecessor{name: name}
		if s := v.ServiceByName(name); s != nil {
			p.read(v, s)
		}
		r = append(r, p)
	}
	return r
}

func (p *predecessor) read(v *state.View, s *state.Service) {
	counts := cmp.Or(v.FailureCount(s.ID), &state.FailureCount{})
	p.endedAt = counts.LastSuccess
	p.startedAt = counts.LastSuccess
	job := v.Job(s.ID)
	if !v.IterationClaimed(s) || job.Last.State == "" { // it has no runs, only tasks
		p.hasSucceeded = !counts.Last.At.After(counts.LastSuccess)
		p.isManual = true
		return
	}
	p.startedAt = job.Last.StartedAt
	p.hasSucceeded = job.Last.State == jobspec.Succeeded
	if !p.hasSucceeded {
		p.endedAt = job.Last.FinishedAt
	}
	p.isActive = p.hasSucceeded && p.startedAt.After(counts.LastSuccess) // the history has yet to count it
	for run := range v.JobRuns(s.ID) {
		p.isActive = p.isActive || run.Status.State.Active()
		if run.Number == job.LastNumber {
			p.isManual = run.Trigger == jobspec.ByUser
		}
	}
	policy := v.JobPolicy(s)
	if job.Schedule == "" || !policy.Scheduled() || len(policy.After) > 0 {
		return
	}
	if timetable, err := policy.Timetable(); err == nil {
		p.nextAt = timetable.Next(p.startedAt)
		p.period = timetable.Next(p.nextAt).Sub(p.nextAt)
	}
}

// last returns the predecessor that has ended last. r must not be empty.
func (r round) last() predecessor {
	return slices.MaxFunc(r, func(a, b predecessor) int { return a.endedAt.Compare(b.endedAt) })
}

// hasFailed reports whether every predecessor has run since the last round, but not all with success.
func (r round) hasFailed(follower *state.Job) bool {
	isMissing := func(p predecessor) bool {
		return p.isActive || !p.endedAt.After(follower.Cursor) || !p.endedAt.After(follower.FailedRound)
	}
	return !slices.ContainsFunc(r, isMissing) && slices.ContainsFunc(r, func(p predecessor) bool { return !p.hasSucceeded })
}

// awaited returns the predecessors that have no success in this round.
func (r round) awaited(follower *state.Job) (names []string) {
	for _, p := range r {
		isUnused := p.hasSucceeded && p.endedAt.After(follower.Cursor)
		// A single job is a round of its own. With overlapping runs, it may never be idle.
		isInStep := len(r) == 1 || (!p.isActive && p.sharesRound(r.last(), follower.FailedRound))
		if !isUnused || !isInStep {
			names = append(names, p.name)
		}
	}
	return names
}

// sharesRound reports whether the success of p belongs with the later run of last.
func (p predecessor) sharesRound(last predecessor, failedRound time.Time) bool {
	// A success that is left from a failed round counts only with a repetition of that round.
	isLeftOver := !p.endedAt.After(failedRound) && last.endedAt.After(failedRound)
	// If all runs are manual and p came last, another run of the failed job may as well begin the next round.
	isRetry := last.isManual && (!p.isManual || p.endedAt.Before(failedRound))
	isMoreFrequent := !last.isManual && last.period > 0 && 2*last.period <= p.period
	if isLeftOver && !isRetry && !isMoreFrequent {
		return false
	}
	// After an extra or a missed run, the next one of p is the partner if it is much nearer.
	untilNext := p.nextAt.Sub(last.startedAt)
	isNextNearer := p.period > 0 && untilNext < p.period/4 && untilNext < last.startedAt.Sub(p.startedAt)
	return last.isManual || !isNextNearer
}
