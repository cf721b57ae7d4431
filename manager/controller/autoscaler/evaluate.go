package autoscaler

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"shoal/api/autoscale"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/plan/quota"
	"shoal/manager/task/orchestrator/update"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

const (
	// failureDelay is how long a signal must be unavailable, or available again, before
	// that is reported.
	failureDelay = 10 * time.Second
	// startGrace is how long, beyond the warm-up, starting tasks prevent a scale-down.
	startGrace = time.Minute
)

// tracked is what the leader remembers of one service between evaluations.
type tracked struct {
	service *state.Service
	policy  *autoscale.Policy // with defaults
	live    []*state.Task     // that are meant to run

	recommended, activity window    // no steps: resume from the checkpoint
	failedAt, workedAt    time.Time // the last evaluation with, and without, a failed signal
	limitedAt             time.Time // the last evaluation with a shortfall
}

func (t *tracked) metered() bool {
	return t.policy.Metered() && (query.Balanced(&t.service.Spec) || query.Proxied(t.service))
}

// evaluation is one decision for one service. Apart from updating tracked, it is pure.
type evaluation struct {
	*tracked
	view   *state.View
	inputs *inputs
	now    time.Time
	room   func() *scheduler.Capacity

	record  state.Autoscaler // as stored
	current int
	tasks   taskCounts
	autoscale.Observation
	incomplete bool   // a signal is unavailable
	failure    string // and that is not because tasks are starting
}

// run returns what must be written, or nil.
func (e *evaluation) run() *plan {
	e.record, e.current, e.tasks = query.Deref(e.view.Autoscaler(e.service.ID)), e.service.Replicas(), e.countTasks()
	e.observe()
	if e.service.Scaling.Paused || e.service.Stopped || query.ScaledToZeroByHand(e.service, e.policy) {
		e.recommended, e.activity = window{}, window{}
		if e.record.ServiceID == "" {
			return nil
		}
		return &plan{service: e.service, replicas: e.current}
	}
	from := e.current
	if e.policy.Mode == autoscale.Advise && e.record.Advised != nil {
		from = *e.record.Advised
	}
	e.remember(from)
	wanted, action := e.wanted(from), autoscale.ActionScale
	if e.idle() {
		wanted, action, e.Recommended, e.Limit = 0, autoscale.ActionSleep, 0, ""
	}
	switch {
	case e.policy.Mode == autoscale.Advise:
		return e.plan(autoscale.ActionAdvise, from, wanted, nil)
	case action == autoscale.ActionSleep:
		return e.plan(action, from, 0, nil)
	}
	to, shortfall := e.fitQuota(e.paced(wanted), wanted)
	to = e.limit(to, query.SafeReplicas(e.view, e.service, to), "a lower ordinal is not running")
	return e.plan(action, from, to, shortfall)
}

// observe reads the signals. Only idleness takes a service to zero.
func (e *evaluation) observe() {
	e.Signals, e.Recommended = e.signals(), min(e.current, 1)
	for _, s := range e.Signals {
		e.Recommended = max(e.Recommended, s.Proposed)
		e.incomplete = e.incomplete || s.Error != ""
		if s.Error != "" && s.Error != tasksStarting {
			e.failure = cmp.Or(e.failure, fmt.Sprintf("%s: %s", s.Source, s.Error))
		}
	}
}

// remember adds the recommendation to the windows. A short failure leaves them as they
// are, and a lasting one restarts them.
func (e *evaluation) remember(from int) {
	if e.recommended.steps == nil {
		e.recommended.resume(e.record.Recommended, from, e.now)
		e.activity.resume(e.record.Activity, 1, e.now)
		e.failedAt, e.workedAt, e.limitedAt = e.now, e.now, e.now
	}
	e.recommended.up, e.recommended.down, e.activity.down = *e.policy.Up.Window, *e.policy.Down.Window, e.policy.Idle
	if e.failure != "" {
		e.failedAt = e.now
	} else {
		e.workedAt = e.now
	}
	if e.incomplete && e.Recommended <= from && e.now.Sub(e.workedAt) < failureDelay {
		return
	}
	e.recommended.add(e.proposal(from), e.now)
	active := len(e.policy.External) == 0 || e.policy.Min > 0 || slices.ContainsFunc(e.Signals, func(s autoscale.Signal) bool {
		return (s.Source == autoscale.Prometheus || s.Source == autoscale.HTTP) && (s.Value > 0 || s.Error != "")
	})
	if active {
		e.activity.add(1, e.now)
	} else {
		e.activity.add(0, e.now)
	}
}

// proposal is the recommendation, which shrinks nothing while a signal is unavailable.
// It is kept within the policy's range, where differences matter.
func (e *evaluation) proposal(from int) int {
	n := min(max(e.Recommended, e.policy.Min), e.policy.Max)
	if e.incomplete {
		return max(n, from)
	}
	return n
}

// limit notes why n was changed to limited.
func (e *evaluation) limit(n, limited int, format string, args ...any) int {
	if limited != n {
		e.Limit = fmt.Sprintf(format, args...)
	}
	return limited
}

// bounds returns the range that holds now. Scaling by hand raises its lower end.
func (e *evaluation) bounds() (low, high int) {
	low, high = e.policy.Range(e.now)
	if hold := e.service.Scaling; e.now.Before(hold.HoldUntil) {
		low = max(low, min(hold.Hold, high))
	}
	return low, high
}

// wanted returns the count that the service needs, regardless of rate and capacity.
func (e *evaluation) wanted(from int) int {
	p, n := e.policy, e.Recommended
	n = e.limit(n, min(n, p.Max), "max %d", p.Max)
	n = e.limit(n, max(n, p.Min), "min %d", p.Min)
	n = e.limit(n, e.proposal(from), "a signal is unavailable")
	if stable := e.recommended.stabilize(from, n, e.now); stable > n {
		n = e.limit(n, stable, "down-window %s", *p.Down.Window)
	} else {
		n = e.limit(n, stable, "up-window %s", *p.Up.Window)
	}
	if n > from && p.Up.Select == autoscale.SelectDisabled || n < from && p.Down.Select == autoscale.SelectDisabled {
		n = e.limit(n, from, "this direction is disabled")
	}
	// Starting tasks already take load from the others, which would look like a surplus.
	if e.tasks.cpu.starting > 0 && p.CPU != (autoscale.Target{}) && e.now.Sub(e.service.UpdatedAt) < *p.Warmup+startGrace {
		n = e.limit(n, max(n, from), tasksStarting)
	}
	if update.Active(e.service) {
		n = e.limit(n, max(n, from), "an update is in progress")
	}
	n = e.limit(n, min(n, p.Max), "max %d", p.Max) // from may be out of range
	n = e.limit(n, max(n, p.Min), "min %d", p.Min)
	low, high := p.Range(e.now)
	n = e.limit(n, min(n, high), "schedule-max %d", high)
	n = e.limit(n, max(n, low), "schedule-min %d", low)
	if e.service.Rollout.Pending() { // an abort needs all old tasks
		n = e.limit(n, max(n, from), "the update is not promoted yet")
	}
	low, _ = e.bounds()
	return e.limit(n, max(n, low), "scaled to %d by hand", low)
}

// idle reports whether the service should sleep. Any change of the service, such as
// waking it, restarts the idle time.
func (e *evaluation) idle() bool {
	p := e.policy
	if low, _ := e.bounds(); low > 0 || e.current == 0 || e.incomplete || update.Active(e.service) || p.Down.Select == autoscale.SelectDisabled {
		return false
	}
	busy := slices.ContainsFunc(e.Signals, func(s autoscale.Signal) bool {
		// A rate that outlasts a short idle time would wake the service again.
		rate := s.Source == autoscale.RPS || s.Source == autoscale.ConnectionRate
		return rate && s.Value > 0 || s.Source == autoscale.CPU && s.Value >= s.Target
	})
	if busy || e.service.Rollout.Pending() || e.now.Sub(e.service.UpdatedAt) < p.Idle || e.hasUnprovenTask() {
		return false
	}
	if t, _ := e.traffic(); e.metered() && (t.Open > 0 || t.Idle < p.Idle) {
		return false
	}
	return len(p.External) == 0 || e.activity.stabilize(1, e.activity.steps[len(e.activity.steps)-1].Replicas, e.now) == 0
}

// hasUnprovenTask reports whether a task may still fail its port check or a deploy. Sleep would remove it, which counts as success.
func (e *evaluation) hasUnprovenTask() bool {
	phase := query.Deref(e.view.Stack(e.service.Spec.Labels[stackspec.Label])).Phase
	isJudged := phase == stackspec.Deploying || phase == stackspec.Failed // a failed deploy can still converge
	for t := range e.view.TasksOfService(e.service.ID) {
		failsDeploy := isJudged && !t.Status.Available()
		if t.Desired <= taskstate.Running && (failsDeploy || t.Status.Reason.Port()) {
			return true
		}
	}
	return false
}

// paced applies the rate limits. They do not keep a service outside its range.
func (e *evaluation) paced(wanted int) int {
	if wanted == e.current {
		return wanted
	}
	var changes []change
	for o := range e.view.ScalingDecisions(e.service.ID) {
		if d := o.Decision; d.Action == autoscale.ActionScale {
			changes = append(changes, change{d.At, d.To - d.From})
		}
	}
	low, high := e.bounds()
	if wanted > e.current {
		most := max(low, rateLimit(e.current, +1, e.policy.Up, changes, e.now))
		return e.limit(wanted, min(wanted, most), "up rate limit")
	}
	least := min(high, rateLimit(e.current, -1, e.policy.Down, changes, e.now))
	return e.limit(wanted, max(wanted, least), "down rate limit")
}

// fitQuota is fit within the service's quotas. Further nodes would not help with what those refuse.
func (e *evaluation) fitQuota(to, wanted int) (int, *autoscale.Shortfall) {
	allowed, reason := quota.Replicas(e.view, e.service, wanted)
	to, shortfall := e.fit(e.limit(to, min(to, max(allowed, e.current)), "quota"), allowed)
	if shortfall == nil && allowed < wanted {
		shortfall = &autoscale.Shortfall{Since: e.now, Replicas: wanted - allowed, Reason: reason, AtQuota: true}
	}
	return to, shortfall
}

// fit lowers to, the next count, to what can be placed, and returns what the cluster
// lacks for the count that is wanted in the end.
func (e *evaluation) fit(to, wanted int) (int, *autoscale.Shortfall) {
	if wanted <= e.current && (e.tasks.unplaced == "" || wanted <= e.tasks.assigned) {
		return to, nil
	}
	fit, reason := e.room().Fit(e.service, wanted-e.tasks.assigned)
	if e.tasks.unplaced != "" && fit > 0 { // the scheduler knows more, such as where volumes are
		fit, reason = 0, e.tasks.unplaced
	}
	placeable := e.tasks.assigned + fit
	if to > e.current {
		to = e.limit(to, max(e.current, min(to, placeable)), "capacity")
		e.room().Reserve(e.service, to-e.tasks.assigned)
	}
	if placeable >= wanted {
		return to, nil
	}
	template, short := &query.EffectiveSpec(e.view, e.service).TaskTemplate, wanted-placeable
	each := query.Deref(query.Deref(template.Resources).Reservations)
	return to, &autoscale.Shortfall{
		Since: e.now, Replicas: short, NanoCPUs: int64(short) * each.NanoCPUs, MemoryBytes: int64(short) * each.MemoryBytes,
		Constraints: query.Deref(template.Placement).Constraints, Reason: reason,
	}
}
