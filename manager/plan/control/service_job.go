package control

import (
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/jobspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// manualJobLevel is the feature level whose managers can read jobspec.Manual.
const manualJobLevel = 6

// CheckJob checks the schedule label of s against its mode and its setting. old is
// nil for a new service. Older versions accepted any label, so one that has no
// effect is only refused when it is added or changed.
func CheckJob(v *state.View, old, s *state.Service) error {
	if v.JobPolicy(s).IsManual() && !v.HasLevel(manualJobLevel) {
		return apierr.Precondition(`a job can be manual once the upgrade is finalized: run "shoal cluster finalize"`)
	}
	text, labeled := s.Spec.Labels[jobspec.Label]
	if !labeled {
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

// checkPredecessors leaves those of a stack's jobs to its deploy, and does not look at unchanged ones.
func (a *admission) checkPredecessors() error {
	isUnchanged := a.old != nil && slices.Equal(a.view.JobPolicy(a.old).Predecessors(), a.view.JobPolicy(&a.Service).Predecessors())
	if a.InStack || isUnchanged {
		return nil
	}
	return CheckPredecessors(a.view, &a.Service)
}

// CheckPredecessors checks that s follows only jobs of its stack, and not itself.
func CheckPredecessors(v *state.View, s *state.Service) error {
	names := v.JobPolicy(s).Predecessors()
	cycle := validate.FindCycle(s.Spec.Name, func(name string) []string {
		if strings.EqualFold(name, s.Spec.Name) {
			return names
		}
		if other := jobOfStack(v, s, name); other != nil {
			return v.JobPolicy(other).Predecessors()
		}
		return nil
	})
	if cycle != nil {
		return apierr.At("Job", apierr.Invalid("invalid schedule: after forms a cycle: %s; remove one of these", strings.Join(cycle, " -> ")))
	}
	if name := MissingPredecessor(v, s); name != "" {
		return apierr.At("Job", apierr.Invalid(`invalid schedule: after names %.80q, which is no job of the same stack; see "shoal job ls"`, name))
	}
	return nil
}

// MissingPredecessor returns a name that s follows and that is no job of its stack, or "".
func MissingPredecessor(v *state.View, s *state.Service) string {
	for _, name := range v.JobPolicy(s).Predecessors() {
		if jobOfStack(v, s, name) == nil {
			return name
		}
	}
	return ""
}

// jobOfStack returns the job with a name if it is in the stack of s, or both are in none.
func jobOfStack(v *state.View, s *state.Service, name string) *state.Service {
	job := v.ServiceByName(name)
	if job == nil || !query.IsJob(job.Spec.Mode) || job.Spec.Labels[stackspec.Label] != s.Spec.Labels[stackspec.Label] {
		return nil
	}
	return job
}

// jobWarnings returns what may surprise the user about the schedule label of a spec.
func jobWarnings(spec *api.ServiceSpec) []string {
	if _, labeled := spec.Labels[jobspec.Label]; !labeled {
		return nil
	}
	prefix := "label " + jobspec.Label + " of service " + spec.Name
	switch _, err := jobspec.OfLabels(spec.Labels); {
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
