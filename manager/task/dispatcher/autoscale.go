package dispatcher

import (
	"shoal/core/assignment"
	"shoal/raftstore/state"
)

// setAutoscaling adds what the data plane must do for the policy of s. Replicas are
// added under load, so without a health check they would get traffic too early.
func setAutoscaling(service *assignment.Service, s *state.Service) {
	p := s.AutoscalePolicy()
	if p == nil {
		return
	}
	c := s.Spec.TaskTemplate.ContainerSpec
	checked := c != nil && c.Healthcheck != nil && len(c.Healthcheck.Test) > 0 && c.Healthcheck.Test[0] != "NONE"
	service.Metered, service.Wake, service.AwaitListener = p.Metered(), s.WakesOnConnection(), p.Applies() && !checked
}
