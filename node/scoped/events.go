package scoped

import (
	"github.com/docker/docker/api/types/events"

	"shoal/api/access"
	"shoal/api/stackspec"
	"shoal/core/sensitive"
	"shoal/manager"
)

// Events returns emit for unrestricted callers, whose rights are nil. For others, it
// passes on only those events of engines that are about tasks in scope, redacted for viewers.
func Events(mgr *manager.Manager, rights *access.Rights, emit func(any) error) func(any) error {
	if rights == nil || rights.Has(access.Engine) {
		return emit
	}
	return func(event any) error {
		e, ok := event.(events.Message) // the local engine's other events are raw JSON
		serviceID := e.Actor.Attributes["com.docker.swarm.service.id"]
		if !ok || serviceID == "" {
			return nil
		}
		labels := e.Actor.Attributes // containers stop after their service is removed
		if s := mgr.View().Service(serviceID); s != nil {
			labels = s.Spec.Labels
		}
		switch stack := labels[stackspec.Label]; {
		case rights.CanDeploy(stack):
			return emit(event)
		case rights.Covers(stack):
			return emit(sensitive.Hide(e))
		}
		return nil
	}
}
