package autoscaler

import (
	"slices"
	"time"

	"shoal/api/autoscale"
	"shoal/manager/plan/control"
	"shoal/manager/plan/quota"
	"shoal/raftstore/state"
)

// shortfallDelay is the least time between revisions of a shortfall. It keeps load
// that hovers around the cluster's capacity from writing at every evaluation.
const shortfallDelay = 30 * time.Second

// plan is what an evaluation writes.
type plan struct {
	service   *state.Service // as evaluated
	replicas  int
	record    *state.Autoscaler // nil: delete it
	decisions []autoscale.Decision
}

func (p *plan) current(v *state.View) bool {
	s := v.Service(p.service.ID)
	if s == nil || s.Version != p.service.Version {
		return false
	}
	allowed, _ := quota.Replicas(v, s, p.replicas)
	return allowed == p.replicas
}

func (p *plan) changes(v *state.View) []state.Change {
	changes := control.Record(v, p.service, p.decisions...)
	if p.replicas != p.service.Replicas() {
		s := *v.Service(p.service.ID)
		s.SetReplicas(p.replicas)
		changes = append(changes, state.Put(&s))
	}
	if p.record == nil {
		return append(changes, state.Delete(state.KindAutoscaler, p.service.ID))
	}
	record := *p.record
	return append(changes, state.Put(&record))
}

// plan returns nil unless the count, a condition or a checkpoint changes.
func (e *evaluation) plan(action autoscale.Action, from, to int, shortfall *autoscale.Shortfall) *plan {
	next := e.record
	next.ServiceID = e.service.ID
	p := &plan{service: e.service, replicas: to, record: &next}
	decide := func(action autoscale.Action, from, to int, message string) {
		p.decisions = append(p.decisions, autoscale.Decision{At: e.now, Action: action, From: from, To: to, Observation: e.Observation, Message: message})
	}
	if action == autoscale.ActionAdvise {
		p.replicas = e.current
		if to != from {
			next.Advised = &to
			decide(action, e.current, to, "")
		}
	} else if next.Advised = nil; to != from {
		decide(action, from, to, "")
	}
	if action, message := e.noteFailure(&next); action != "" {
		decide(action, p.replicas, p.replicas, message)
	}
	if action, message := e.noteShortfall(&next, shortfall, to); action != "" {
		decide(action, p.replicas, p.replicas, message)
	}
	if next.Shortfall != nil {
		if r, polled := e.inputs.webhooks[notificationID(&next)]; polled && r.err == nil {
			next.Notified = next.Shortfall.Since
		}
	}
	windows := e.recommended.outdates(next.Recommended, to, e.now)
	activity := e.activity.outdates(next.Activity, 1, e.now)
	if len(p.decisions) == 0 && !windows && !activity && next.Notified.Equal(e.record.Notified) {
		return nil
	}
	next.Recommended, next.Activity = slices.Clone(e.recommended.steps), slices.Clone(e.activity.steps)
	return p
}

func (e *evaluation) noteFailure(next *state.Autoscaler) (autoscale.Action, string) {
	switch {
	case next.Failure == "" && e.now.Sub(e.workedAt) >= failureDelay:
		next.Failure = e.failure
		return autoscale.ActionFailing, e.failure
	case next.Failure != "" && e.now.Sub(e.failedAt) >= failureDelay:
		next.Failure = ""
		return autoscale.ActionRecovered, "all signals are available"
	}
	return "", ""
}

// noteShortfall reports a new shortfall at once, and its end as soon as the service grows.
func (e *evaluation) noteShortfall(next *state.Autoscaler, now *autoscale.Shortfall, to int) (autoscale.Action, string) {
	old, grew := next.Shortfall, to > e.current
	if now == nil {
		if old == nil || !grew && e.now.Sub(e.limitedAt) < shortfallDelay {
			return "", ""
		}
		next.Shortfall = nil
		return autoscale.ActionRecovered, "the replicas fit"
	}
	e.limitedAt = e.now
	if old != nil && (old.String() == now.String() || !grew && e.now.Sub(old.Since) < shortfallDelay) {
		return "", ""
	}
	next.Shortfall = now
	return autoscale.ActionLimited, now.String()
}
