package control

import (
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/jobspec"
	"shoal/internal/apierr"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// CheckJob checks the schedule label of s against its mode and its setting. old is
// nil for a new service. Older versions accepted any label, so one that has no
// effect is only refused when it is added or changed.
func CheckJob(v *state.View, old, s *state.Service) error {
	text, labeled := s.Spec.Labels[jobspec.Label]
	if !labeled || !v.HasLevel(state.LevelJobs) {
		return nil
	}
	unchanged := false
	if old != nil {
		before, had := old.Spec.Labels[jobspec.Label]
		unchanged = had && before == text
	}
	policy, err := jobspec.Parse(text)
	switch job := query.IsJob(s.Spec.Mode); {
	case unchanged && (err != nil || !job):
		return nil
	case err != nil:
		return apierr.Invalid("invalid label %s: %v", jobspec.Label, err)
	case !job:
		return apierr.Invalid("invalid label %s: only jobs can have a schedule: use mode replicated-job or global-job", jobspec.Label)
	case s.Job != nil && s.Job.String() != policy.String():
		return apierr.Invalid("label %s (%v) conflicts with the schedule from --schedule, x-schedule or x-job (%v): "+
			"remove one with --label-rm %[1]s or 'shoal service update --schedule none'", jobspec.Label, policy, s.Job)
	}
	return nil
}

// jobWarnings returns what may surprise the user about the schedule label of a spec.
func jobWarnings(v *state.View, spec *api.ServiceSpec) []string {
	if _, labeled := spec.Labels[jobspec.Label]; !labeled {
		return nil
	}
	prefix := "label " + jobspec.Label + " of service " + spec.Name
	switch _, err := jobspec.OfLabels(spec.Labels); {
	case !v.HasLevel(state.LevelJobs):
		return []string{prefix + " has no effect until all managers are upgraded and 'shoal cluster finalize' has run; until then, a job runs when it is deployed"}
	case err != nil:
		return []string{prefix + " is ignored: " + err.Error()}
	case !query.IsJob(spec.Mode):
		return []string{prefix + " is ignored: only jobs can have a schedule"}
	case spec.Job != nil && spec.Job.IsZero():
		return []string{prefix + " still applies: remove it with --label-rm " + jobspec.Label}
	}
	return nil
}

// nextJobStatus runs a job again, unless the update keeps, adds or removes a schedule.
func nextJobStatus(v *state.View, old, s *state.Service, now time.Time) *swarm.JobStatus {
	if v.JobPolicy(old).Scheduled() || v.JobPolicy(s).Scheduled() {
		return old.JobStatus
	}
	status := &swarm.JobStatus{LastExecution: now}
	if old.JobStatus != nil {
		status.JobIteration.Index = old.Iteration() + 1
	}
	if j := v.Job(s.ID); j != nil {
		status.JobIteration.Index = max(status.JobIteration.Index, j.NextNumber)
	}
	return status
}
