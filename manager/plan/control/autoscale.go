package control

import (
	"maps"
	"time"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// CheckAutoscale checks that the policy of s suits the service. old is nil for a new service.
func CheckAutoscale(v *state.View, s, old *state.Service) error {
	field := "Autoscale"
	if s.Autoscale == nil {
		field = "Labels"
	}
	text, labeled := s.Spec.Labels[autoscale.Label]
	err := validate.AutoscaleOf(s)
	if err != nil && labeled && s.Autoscale == nil && old != nil && old.Spec.Labels[autoscale.Label] == text &&
		validate.AutoscaleOf(old) != nil {
		return nil // an earlier release accepted this label
	}
	p := s.AutoscalePolicy()
	if err != nil || p == nil || old != nil && state.SameJSON(p, old.AutoscalePolicy()) {
		return apierr.At(field, err)
	}
	for _, name := range p.Secrets() {
		if query.AutoscaleSecret(v, s, name) == nil {
			err := apierr.Invalid(`invalid autoscale policy: secret %q does not exist: create it with "shoal secret create"`, name)
			return apierr.At(field, err)
		}
	}
	return nil
}

// PlanAutoscaleSet replaces the policy of a service, or removes it if p is nil. A
// policy that is in the label stays there.
func PlanAutoscaleSet(v *state.View, ref string, p *autoscale.Policy, now time.Time) ([]state.Change, error) {
	find := query.FindService
	if p == nil {
		find = query.FindAutoscaled
	}
	s, err := find(v, ref)
	if err != nil {
		return nil, err
	}
	spec := api.ServiceSpec{ServiceSpec: s.Spec, Autoscale: &autoscale.Policy{}}
	spec.Labels = maps.Clone(s.Spec.Labels)
	switch _, labeled := spec.Labels[autoscale.Label]; {
	case p == nil:
		delete(spec.Labels, autoscale.Label)
	case labeled:
		spec.Labels[autoscale.Label] = p.String()
	default:
		spec.Autoscale = p
	}
	return PlanServiceUpdate(v, ServiceUpdate{Ref: s.ID, Version: s.Version.Index, Spec: spec, Now: now})
}

// PlanAutoscalePause pauses or resumes a service's autoscaler. Resuming also ends the
// effects of scaling by hand.
func PlanAutoscalePause(v *state.View, ref string, paused bool) ([]state.Change, error) {
	old, err := query.FindAutoscaled(v, ref)
	if err != nil {
		return nil, err
	}
	s := *old
	s.Scaling.Paused = paused
	if !paused {
		s.Scaling = state.ScalingOverride{}
		if s.Replicas() == 0 {
			StartInRange(v, &s)
		}
	}
	if s.Scaling == old.Scaling && s.Replicas() == old.Replicas() {
		return nil, nil
	}
	return []state.Change{state.Put(&s)}, nil
}
