package query

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/autoscale"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// UsageBase returns what percentages of CPU and memory refer to: the reservation, else
// the limit, else one CPU and no memory.
func UsageBase(spec *swarm.ServiceSpec) (nanoCPUs, memory int64) {
	r := Deref(spec.TaskTemplate.Resources)
	reserved, limit := Deref(r.Reservations), Deref(r.Limits)
	return cmp.Or(reserved.NanoCPUs, limit.NanoCPUs, 1e9), cmp.Or(reserved.MemoryBytes, limit.MemoryBytes)
}

// Balanced reports whether a service has a VIP or a port in the routing mesh.
func Balanced(spec *swarm.ServiceSpec) bool {
	return state.Publishes(spec) || len(state.OverlaysOf(spec)) > 0 && Deref(spec.EndpointSpec).Mode != swarm.ResolutionModeDNSRR
}

// Proxied reports whether a route leads to the tasks of a service.
func Proxied(s *state.Service) bool {
	return slices.ContainsFunc(s.ActiveRoutes, func(r ingress.Route) bool { return r.Port != 0 })
}

// AutoscaleSecret returns the secret that a policy of s names, or nil. That of the
// service's stack comes first.
func AutoscaleSecret(v *state.View, s *state.Service, name string) *state.Secret {
	if stack := s.Spec.Labels[stackspec.Label]; stack != "" {
		return cmp.Or(v.SecretByName(stack+"_"+name), v.SecretByName(name))
	}
	return v.SecretByName(name)
}

// PoliciesUsing yields the services whose autoscaling policy uses a secret.
func PoliciesUsing(v *state.View, secretID string) iter.Seq[*state.Service] {
	return func(yield func(*state.Service) bool) {
		if v.Secret(secretID) == nil {
			return
		}
		for s := range v.Services() {
			uses := slices.ContainsFunc(s.AutoscalePolicy().Secrets(), func(name string) bool {
				return Deref(AutoscaleSecret(v, s, name)).ID == secretID
			})
			if uses && !yield(s) {
				return
			}
		}
	}
}

// HasAutoscaler reports whether a service has a policy, or an invalid label.
func HasAutoscaler(s *state.Service) bool {
	_, labeled := s.Spec.Labels[autoscale.Label]
	return labeled || s.Autoscale != nil
}

// FindAutoscaled is FindService for services with a policy.
func FindAutoscaled(v *state.View, ref string) (*state.Service, error) {
	s, err := FindService(v, ref)
	if err == nil && !HasAutoscaler(s) {
		return nil, errdefs.ErrNotFound.WithMessage(fmt.Sprintf(`service %s has no autoscaling policy: add one with "shoal autoscale set"`, s.Spec.Name))
	}
	return s, err
}

// ScalingHistory returns the decisions of a service's autoscaler, newest first.
func ScalingHistory(v *state.View, serviceID string) []autoscale.Decision {
	history := []autoscale.Decision{}
	for d := range v.ScalingDecisions(serviceID) {
		history = append(history, d.Decision)
	}
	slices.Reverse(history)
	return history
}

// PresentAutoscaler returns the status of a service's autoscaler with its last evaluation.
func PresentAutoscaler(v *state.View, s *state.Service, last autoscale.Observation, now time.Time) autoscale.Status {
	out := autoscale.Status{
		ServiceID: s.ID, Service: s.Spec.Name, Policy: Deref(s.AutoscalePolicy()), FromLabel: s.Autoscale == nil,
		Replicas: s.Replicas(), Running: int(ServiceStatus(v, s).RunningTasks), Observation: last, //nolint:gosec // small
		Shortfall: Deref(v.Autoscaler(s.ID)).Shortfall,
	}
	out.State, out.Message = AutoscalerState(v, s, now)
	for d := range v.ScalingDecisions(s.ID) {
		if d.Decision.From != d.Decision.To && d.Decision.Action != autoscale.ActionAdvise {
			out.LastScaled = d.Decision.At
		}
	}
	return out
}

// AutoscalerState summarizes what a service's autoscaler is doing.
func AutoscalerState(v *state.View, s *state.Service, now time.Time) (autoscale.State, string) {
	p, a := s.AutoscalePolicy(), Deref(v.Autoscaler(s.ID))
	switch {
	case p == nil:
		return autoscale.Inactive, `the label is invalid for this service: replace it with "shoal autoscale set"`
	case p.Mode == autoscale.Off:
		return autoscale.Inactive, "mode is off"
	case s.Stopped:
		return autoscale.Stopped, "its stack is stopped"
	case s.Scaling.Paused:
		return autoscale.Paused, ""
	case ScaledToZeroByHand(s, p):
		return autoscale.Stopped, "scaled to 0 by hand"
	case a.Shortfall != nil:
		return autoscale.Limited, a.Shortfall.String()
	case a.Failure != "":
		return autoscale.Failing, a.Failure
	case p.Mode == autoscale.Advise && a.Advised != nil:
		return autoscale.Advising, fmt.Sprintf("would set replicas to %d", *a.Advised)
	case p.Mode == autoscale.Advise:
		return autoscale.Advising, ""
	case s.Replicas() == 0:
		return autoscale.Sleeping, ""
	case s.Rollout.Pending():
		return autoscale.Active, "only scales up until the update is promoted or aborted"
	case now.Before(s.Scaling.HoldUntil):
		return autoscale.Active, fmt.Sprintf("scaled by hand: at least %d for another %s", min(s.Scaling.Hold, p.Max), s.Scaling.HoldUntil.Sub(now).Round(time.Second))
	}
	return autoscale.Active, ""
}

// ScaledToZeroByHand reports whether a user has stopped a service with policy p. That
// includes a service that was at zero before its label took effect.
func ScaledToZeroByHand(s *state.Service, p *autoscale.Policy) bool {
	return p.Applies() && s.Replicas() == 0 && (s.Scaling.Stopped || p.Min > 0)
}

// isSleeping reports whether a service is scaled to zero until it is needed. That includes one with a paused autoscaler.
func isSleeping(s *state.Service) bool {
	if s.Replicas() > 0 {
		return false
	}
	policy := s.AutoscalePolicy()
	return policy.Applies() && !ScaledToZeroByHand(s, policy)
}
