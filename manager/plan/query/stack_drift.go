package query

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// StackService returns a service as a stack's revision stores it: without credentials, and
// with the names of its networks, which outlive their IDs.
func StackService(v *state.View, s *state.Service) stackspec.Service {
	spec := s.Spec
	networks := slices.Clone(spec.TaskTemplate.Networks)
	for i := range networks {
		if n := v.Network(networks[i].Target); n != nil {
			networks[i].Target = n.Spec.Name
		}
	}
	spec.TaskTemplate.Networks = networks
	settings := s.Settings()
	if converted := convertedRoutes(v, s); len(converted) > 0 { // its labels stand for them
		settings.Routes = slices.DeleteFunc(slices.Clone(s.Routes), func(r ingress.Route) bool { return slices.ContainsFunc(converted, r.Duplicates) })
	}
	return stackspec.Service{ServiceSpec: spec, Run: v.RunOf(s), Settings: settings}
}

// Drifted returns the services whose specs were changed after the stack's current revision.
// Scaling, restarts and pausing a job do not count, nor does anything in a release, which has its own history.
func Drifted(v *state.View, stack string) (drifted []*state.Service) {
	r := v.StackRevision(stack, Deref(v.Stack(stack)).Revision)
	if r == nil || Deref(v.Release(stack)).OwnsStack {
		return nil
	}
	for _, deployed := range r.Spec.Services {
		s := v.ServiceByName(deployed.Name)
		if s == nil || s.Spec.Labels[stackspec.Label] != stack {
			continue
		}
		live := StackService(v, s)
		live.Mode, live.Job, live.TaskTemplate.ForceUpdate = deployed.Mode, deployed.Job, deployed.TaskTemplate.ForceUpdate
		live.ServiceSpec = stackspec.WithOriginalSources(live.ServiceSpec)
		deployed.ServiceSpec = stackspec.WithOriginalSources(deployed.ServiceSpec)
		ignoreRotation(v, &live.ServiceSpec)
		ignoreRotation(v, &deployed.ServiceSpec)
		if !state.SameJSON(&live, &deployed) {
			drifted = append(drifted, s)
		}
	}
	return drifted
}

// ignoreRotation hides what "shoal secret set" has changed in a spec, because no deploy or rollback undoes that.
func ignoreRotation(v *state.View, spec *swarm.ServiceSpec) {
	if spec.TaskTemplate.ContainerSpec == nil {
		return
	}
	SecretValue.MapReferences(spec, func(id, name string) string {
		if v.Secret(id).IsGenerated() {
			return name
		}
		return RotatedSecret(v, id)
	})
}

// DefaultRollback returns the revision that a rollback without a number restores, or 0.
func DefaultRollback(v *state.View, stack string) uint64 {
	number := Deref(v.Stack(stack)).Revision
	if Deref(v.StackRevision(stack, number)).Outcome == stackspec.Deployed && len(Drifted(v, stack)) > 0 {
		return number
	}
	target := RollbackTarget(v, stack, number)
	// A release replaces a revision whose outcome is unknown when its operation has timed out or was cancelled.
	isRelease := Deref(v.Release(stack)).OwnsStack
	if isRelease && Deref(v.StackRevision(stack, target)).Outcome != stackspec.Deployed {
		return 0
	}
	return target
}
