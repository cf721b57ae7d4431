package cron

import (
	"cmp"
	"slices"
	"strings"

	"shoal/api/jobspec"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// Awaited returns the jobs that have yet to succeed before s runs again.
func Awaited(v *state.View, s *state.Service) []string {
	return roundOf(v, v.JobPolicy(s).Predecessors()).awaited(cmp.Or(v.Job(s.ID), &state.Job{}))
}

// followPredecessors creates a run once all jobs of Policy.After have succeeded in one round.
func (p *planner) followPredecessors() {
	current := roundOf(p.view, p.policy.After)
	if current.hasFailed(&p.job) {
		p.job.FailedRound = current.last().endedAt
	}
	if len(current.awaited(&p.job)) > 0 {
		return
	}
	p.job.Cursor = current.last().endedAt
	earlier := p.active()
	r := p.create(runID(p.service.ID, jobspec.AfterKey, p.job.NextNumber), jobspec.ByJobs, p.job.NextNumber)
	if reason := p.admit(earlier); reason != "" {
		p.finish(r, jobspec.Skipped, reason)
	}
}

// markFollowers marks the jobs that run after s, which may be nil.
func markFollowers(v *state.View, s *state.Service, dirty map[string]bool) {
	if s == nil || s.JobStatus == nil {
		return
	}
	isNamed := func(name string) bool { return strings.EqualFold(name, s.Spec.Name) }
	candidates := v.Services()
	if stack := s.Spec.Labels[stackspec.Label]; stack != "" {
		candidates = v.ServicesOfStack(stack)
	}
	for other := range candidates {
		if slices.ContainsFunc(v.JobPolicy(other).Predecessors(), isNamed) {
			dirty[other.ID] = true
		}
	}
}
