package cron

import (
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/jobspec"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// Describe returns the summary of a job.
func Describe(v *state.View, s *state.Service, now time.Time) jobspec.Job {
	p := observe(v, s, now)
	out := jobspec.Job{ID: s.ID, Name: s.Spec.Name, Active: len(p.active()), Stopped: s.Stopped}
	if !p.policy.IsZero() {
		out.Policy = &p.policy
	}
	if p.job.Last.State != "" {
		out.Last = &p.job.Last
	}
	p.followSchedule()
	out.Paused = p.policy.Scheduled() && p.job.Schedule == ""
	if timetable, err := p.policy.Timetable(); err == nil && !out.Paused {
		if next := timetable.Next(p.job.Cursor); !next.IsZero() {
			out.NextRun = next.Add(p.jitter())
		}
	}
	return out
}

// History returns the runs of a job, newest first.
func History(v *state.View, s *state.Service, now time.Time) []jobspec.Run {
	p := observe(v, s, now)
	runs := make([]jobspec.Run, 0, len(p.runs))
	for _, r := range slices.Backward(p.runs) {
		runs = append(runs, p.describeRun(r))
	}
	return runs
}

// FindRun returns the run of a job whose ID starts with ref.
func FindRun(v *state.View, s *state.Service, ref string, now time.Time) (jobspec.Run, error) {
	p := observe(v, s, now)
	r, err := p.find(ref)
	if err != nil {
		return jobspec.Run{}, err
	}
	return p.describeRun(r), nil
}

func (p *planner) find(ref string) (found *state.JobRun, err error) {
	for _, r := range p.runs {
		if !strings.HasPrefix(r.ID, ref) {
			continue
		}
		if found != nil {
			return nil, apierr.Invalid("run %s is ambiguous: give more of its ID", ref)
		}
		found = r
	}
	if name := p.service.Spec.Name; found == nil {
		return nil, errdefs.ErrNotFound.WithMessage("run " + ref + " of job " + name + " not found; 'shoal job history " + name + "' lists its runs")
	}
	return found, nil
}

func (p *planner) describeRun(r *state.JobRun) jobspec.Run {
	out := jobspec.Run{
		ID: r.ID, ServiceID: r.ServiceID, Number: r.Number, Revision: r.Revision, Trigger: r.Trigger,
		ScheduledAt: r.ScheduledAt, CreatedAt: r.CreatedAt, Status: r.Status,
	}
	for _, t := range p.tasks[r.Number] {
		out.Tasks = append(out.Tasks, jobspec.Task{ID: t.ID, State: t.Status.State.Docker()})
	}
	return out
}
