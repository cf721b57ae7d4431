package cron

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"shoal/api/jobspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

const (
	// onTime is how late a run may be before the policy for missed runs applies. It
	// covers a leader election.
	onTime = 30 * time.Second
	// maxRecorded is how many of the scheduled times of an outage get a run.
	maxRecorded = 2 * jobspec.MaxCatchUp
	// maxActive bounds the runs of a job that overlaps and never finishes.
	maxActive = 100
	// maxClockError is how far the cursor may be in the future before changing or
	// resuming the schedule resets it.
	maxClockError = time.Hour
)

// scheduleKey identifies the times at which the job is to run, and is empty if there are none.
func (p *planner) scheduleKey() string {
	if !p.policy.Scheduled() || p.policy.Paused || p.job.Paused || p.service.Stopped {
		return ""
	}
	if len(p.policy.After) > 0 {
		return jobspec.AfterKey
	}
	return p.policy.TimeZone + ";" + strings.Join(p.policy.Cron, ";")
}

// followSchedule starts a new or resumed schedule from now: earlier times were not missed.
func (p *planner) followSchedule() {
	key := p.scheduleKey()
	if key != p.job.Schedule && (p.job.Cursor.Before(p.now) || p.job.Cursor.After(p.now.Add(maxClockError))) {
		p.job.Cursor = p.now
	}
	p.job.Schedule = key
}

// jitter is the delay of all runs of the job. A constant one keeps them in order.
func (p *planner) jitter() time.Duration {
	if p.policy.Jitter <= 0 {
		return 0
	}
	h := fnv.New64a()
	h.Write([]byte(p.service.ID))
	return time.Duration(h.Sum64()>>1) % p.policy.Jitter //nolint:gosec // 63 bits
}

func (p *planner) lateness(scheduled time.Time) time.Duration {
	return p.now.Sub(scheduled.Add(p.jitter()))
}

// fire creates a run for each scheduled time between the cursor and now.
func (p *planner) fire() error {
	if p.followSchedule(); p.job.Schedule == "" {
		return nil
	}
	if len(p.policy.After) > 0 {
		p.followPredecessors()
		return nil
	}
	timetable, err := p.policy.Timetable()
	if err != nil {
		return fmt.Errorf("schedule of service %s: %w", p.service.Spec.Name, err)
	}
	since := p.job.Cursor
	times, more := timetable.Last(maxRecorded, since, p.now.Add(-p.jitter()))
	// Runs that are due together start in turn; only earlier runs can displace them.
	earlier := p.active()
	for i, at := range times {
		p.job.Cursor = at
		id := runID(p.service.ID, "time", at.Unix())
		if slices.ContainsFunc(p.runs, func(r *state.JobRun) bool { return r.ID == id }) {
			continue // the cursor was reset
		}
		r := p.create(id, jobspec.BySchedule, p.job.NextNumber)
		r.ScheduledAt = at
		if reason := p.tooLate(at, len(times)-1-i); reason != "" {
			if more {
				reason += "; earlier times since " + since.Format(time.RFC3339) + " were missed too"
			}
			p.finish(r, jobspec.Missed, reason)
		} else if reason := p.admit(earlier); reason != "" {
			p.finish(r, jobspec.Skipped, reason)
		}
	}
	if next := timetable.Next(p.job.Cursor); !next.IsZero() {
		p.reached(next.Add(p.jitter()))
	}
	return nil
}

// tooLate returns why a scheduled time does not run any more, or "". newer is the
// number of later times that are due as well.
func (p *planner) tooLate(at time.Time, newer int) string {
	late, catchUp := p.lateness(at), 1
	switch p.policy.Missed {
	case jobspec.CatchUpNone:
		catchUp = 0
	case jobspec.CatchUpAll:
		catchUp = jobspec.MaxCatchUp
	case jobspec.CatchUpOne:
	}
	switch {
	case p.policy.StartWithin > 0 && late > p.policy.StartWithin:
		return fmt.Sprintf("could not start within %v", p.policy.StartWithin)
	case late > onTime && newer >= catchUp:
		return fmt.Sprintf("%v late: the cluster had no leader, or its clock changed", late.Round(time.Second))
	}
	return ""
}

// admit applies the overlap policy to the active runs. It returns why a new run
// may not join them, or "".
func (p *planner) admit(active []*state.JobRun) string {
	if len(active) == 0 {
		return ""
	}
	last := active[len(active)-1]
	switch p.policy.Overlap {
	case jobspec.Allow:
		if len(active) >= maxActive {
			return fmt.Sprintf("%d runs are active, which is the limit", len(active))
		}
		if p.quotas == nil {
			return ""
		}
		if err := p.quotas.Admit(p.view, p.changes()); err != nil {
			return err.Error()
		}
		return ""
	case jobspec.Replace:
		for _, r := range active {
			p.finish(r, jobspec.Stopped, "replaced by a newer run")
		}
		return ""
	case jobspec.Queue:
		if last.Status.State != jobspec.Queued {
			return ""
		}
	case jobspec.Forbid:
	}
	return fmt.Sprintf("run %.12s is still %s", last.ID, last.Status.State)
}

// startQueued starts the runs whose turn has come.
func (p *planner) startQueued() {
	for _, r := range p.in(jobspec.Queued) {
		switch limit := p.policy.StartWithin; {
		case limit > 0 && r.Trigger == jobspec.BySchedule && p.reached(r.ScheduledAt.Add(p.jitter()+limit+1)):
			p.finish(r, jobspec.Missed, fmt.Sprintf("could not start within %v", limit))
		case p.policy.Overlap == jobspec.Allow || !p.busy():
			r.Status, p.edited[r.ID] = jobspec.Status{State: jobspec.Running, StartedAt: p.now}, true
		}
	}
}

// busy reports whether a run is running, or a container of a finished one has yet to stop.
func (p *planner) busy() bool {
	for _, tasks := range p.tasks {
		for _, t := range tasks {
			if !t.Status.State.Terminal() && (wanted(t) || t.Status.State >= taskstate.Assigned && !p.view.NodeGone(t.NodeID)) {
				return true
			}
		}
	}
	return len(p.in(jobspec.Running)) > 0
}
