package validate

import (
	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
)

// checkJobPolicy checks the schedule and job options in the settings of a service.
func checkJobPolicy(s *api.ServiceSpec) error {
	if s.Job.IsZero() {
		return nil
	}
	if !query.IsJob(s.Mode) {
		return apierr.Invalid("invalid Job: only jobs can have a schedule or job options: use mode replicated-job or global-job")
	}
	if err := s.Job.Validate(); err != nil {
		return apierr.Invalid("invalid Job: %v", err)
	}
	return nil
}
