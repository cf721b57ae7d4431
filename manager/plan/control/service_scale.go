package control

import (
	"fmt"
	"slices"
	"time"

	"shoal/api/autoscale"
	"shoal/manager/plan/query"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

const (
	// manualHold is how long a count that was set by hand is the autoscaler's minimum.
	manualHold = 10 * time.Minute
	// keepDecisions of a service are stored, and all that rate limits still need.
	keepDecisions = 200
)

// Record appends decisions to the scaling history of a service, and trims it.
func Record(v *state.View, s *state.Service, decisions ...autoscale.Decision) (changes []state.Change) {
	if len(decisions) == 0 {
		return nil
	}
	history := slices.Collect(v.ScalingDecisions(s.ID))
	var last uint64
	for i, old := range history {
		last = old.Number
		if len(history)+len(decisions)-i > keepDecisions && decisions[0].At.Sub(old.Decision.At) > autoscale.MaxPeriod {
			changes = append(changes, state.Delete(state.KindScalingDecision, old.Key()))
		}
	}
	for _, d := range decisions {
		last++
		changes = append(changes, state.Put(&state.ScalingDecision{ServiceID: s.ID, Service: s.Spec.Name, Number: last, Decision: d}))
	}
	return changes
}

// PlanWake starts a sleeping service for which a connection is waiting. It changes
// nothing for any other service, so nodes may repeat the request.
func PlanWake(v *state.View, serviceID string, now time.Time) ([]state.Change, error) {
	old := v.Service(serviceID)
	if old == nil || old.Replicas() > 0 || !old.WakesOnConnection() {
		return nil, nil
	}
	s := *old
	s.SetReplicas(1)
	d := autoscale.Decision{
		At: now.Round(0).UTC(), Action: autoscale.ActionWake, To: 1, Message: "a connection is waiting",
		Recommended: 1,
	}
	return append(Record(v, &s, d), state.Put(&s)), nil
}

// StartInRange moves the replica count of s, a copy, into the range of its policy.
func StartInRange(v *state.View, s *state.Service) {
	if p := s.AutoscalePolicy(); p.Applies() {
		s.SetReplicas(min(max(s.Replicas(), p.Min), p.Max))
		s.Scaling = state.ScalingOverride{Paused: s.Scaling.Paused}
	}
}

// accept is Proposal.Accept for an update by a user, who may be scaling by hand.
func (u *ServiceUpdate) accept(v *state.View, next *Proposal, old *state.Service) ([]state.Change, error) {
	if next.AutoscalePolicy() != nil { // so that the specs can be compared
		if err := ResolveNetworks(v, &next.Spec); err != nil {
			return nil, err
		}
	}
	decision, warning := u.scale(v, &next.Service, old)
	for _, text := range []string{warning, scaleDownWarning(v, old, next.Replicas())} {
		if text != "" && u.Warn != nil {
			u.Warn(text)
		}
	}
	var history []state.Change
	if decision != nil {
		history = Record(v, old, *decision)
	}
	scaled := next.onlyScaled(v, old)
	changes, err := next.Accept(v, old) // also for its checks, if it is no revision
	if err != nil {
		return nil, err
	}
	if scaled != nil && !u.FromScratch {
		scaled.ActiveRoutes, err = next.admitRoutes(v, old)
		return append(history, state.Put(scaled)), err
	}
	return append(changes, history...), u.warnOfMissingSnapshots(v, old, changes)
}

// warnOfMissingSnapshots names the volumes that an update can convert, and of which no snapshot is possible.
func (u *ServiceUpdate) warnOfMissingSnapshots(v *state.View, old *state.Service, changes []state.Change) error {
	if u.Warn == nil {
		return nil
	}
	draft := state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return err
	}
	s := draft.View().Service(old.ID)
	if change := safeguard.Proposed(draft.View(), s, u.Now); change != nil && s.Revision != old.Revision {
		for _, text := range change.Warnings() {
			u.Warn(text)
		}
	}
	return nil
}

// scaleDownWarning reports that scaling s by hand stops running replicas and keeps others.
func scaleDownWarning(v *state.View, s *state.Service, replicas int) string {
	safe := query.SafeReplicas(v, s, replicas)
	if safe == replicas {
		return ""
	}
	return fmt.Sprintf("service %[1]s keeps its lowest ordinals, which are not all running, and stops running ones; "+
		`to keep them, run "shoal service scale %[1]s=%[2]d"`, s.Spec.Name, safe)
}

// scale decides the replica count of an update that involves a policy. It returns the
// history entry and the warning for the user, if any.
func (u *ServiceUpdate) scale(v *state.View, next, old *state.Service) (*autoscale.Decision, string) {
	requested, live := next.Replicas(), old.Replicas()
	v.KeepReplicas(next, old)
	p, name := next.AutoscalePolicy(), next.Spec.Name
	switch {
	case !p.Applies():
		if requested == 0 && live == 0 && old.WakesOnConnection() && !u.FromScratch {
			next.SetReplicas(1) // nothing would wake it any more
		}
		return nil, ""
	case requested == live:
		return nil, ""
	case u.FromScratch:
		return nil, fmt.Sprintf("service %s keeps its %d replicas, because its autoscaling policy controls the count", name, next.Replicas())
	}
	next.SetReplicas(requested)
	next.Scaling = state.ScalingOverride{Paused: old.Scaling.Paused, Stopped: requested == 0}
	if requested > 0 {
		next.Scaling.Hold, next.Scaling.HoldUntil = requested, u.Now.Add(manualHold)
	}
	effect := manualEffect(next, p, u.Now)
	d := &autoscale.Decision{At: u.Now, Action: autoscale.ActionManual, From: live, To: requested, Message: effect}
	d.Recommended = requested
	return d, fmt.Sprintf("service %s has an autoscaling policy: %s", name, effect)
}

// manualEffect says what the autoscaler will do after s was scaled by hand.
func manualEffect(s *state.Service, p *autoscale.Policy, now time.Time) string {
	low, high := p.Range(now)
	pause := fmt.Sprintf(`; to keep this count, run "shoal autoscale pause %s" first`, s.Spec.Name)
	switch n := s.Replicas(); {
	case n == 0:
		return fmt.Sprintf(`it stays at 0 replicas and does not wake until you scale it up or run "shoal autoscale resume %s"`, s.Spec.Name)
	case s.Scaling.Paused:
		return fmt.Sprintf("the policy is paused, so it stays at %d replicas until you resume it", n)
	case n > high:
		return fmt.Sprintf("it will return to its maximum of %d replicas within seconds", high) + pause
	case n < low:
		return fmt.Sprintf("it will return to its minimum of %d replicas within seconds", low) + pause
	default:
		return fmt.Sprintf("it keeps at least %d replicas for %.0f minutes, and may grow to %d meanwhile", n, manualHold.Minutes(), high) + pause
	}
}

// onlyScaled returns old with the count and settings of the proposal, if the service has
// a policy and nothing else differs. Such an update is no revision.
func (p *Proposal) onlyScaled(v *state.View, old *state.Service) *state.Service {
	if !p.AutoscalePolicy().Applies() && !old.AutoscalePolicy().Applies() {
		return nil
	}
	s := p.Service
	s.Service = old.Service
	s.SetReplicas(p.Replicas())
	// Clients that inspect with insertDefaults send the defaults back.
	same := state.SameJSON(query.InsertDefaults(s.Spec, s.Routed()), query.InsertDefaults(p.Spec, s.Routed()))
	if !same || p.RegistryAuth != old.RegistryAuth || !state.SameJSON(v.RunOf(old), p.Run) || p.revisesRoutes(v, old) {
		return nil
	}
	return &s
}
