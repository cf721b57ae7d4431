package autoscaler

import (
	"math"
	"time"

	"shoal/api/autoscale"
)

// This file is the arithmetic of Kubernetes' HorizontalPodAutoscaler.

// tolerance is how far a ratio may be below and above 1 without scaling.
type tolerance struct{ down, up float64 }

func (t tolerance) covers(ratio float64) bool { return 1-t.down <= ratio && ratio <= 1+t.up }

// ceil rounds up to a replica count. External values can be arbitrarily large.
func ceil(x float64) int { return int(math.Ceil(min(x, math.MaxInt32))) }

// taskUsage is one resource of all tasks of a service.
type taskUsage struct {
	total                    int64 // of the ready tasks
	ready, starting, missing int
}

// resourceTarget is a target together with the amount that is 100 %.
type resourceTarget struct {
	autoscale.Target
	base int64
}

// average returns the usage per task in the unit of the target. It is rounded down.
func (t resourceTarget) average(total int64, tasks int) float64 {
	if t.Percent > 0 {
		return math.Floor(float64(total) * 100 / (float64(t.base) * float64(tasks)))
	}
	return float64(total / int64(tasks))
}

func (t resourceTarget) amount() float64 { return float64(t.Value) + float64(t.Percent) }

// busy is the usage that a task without a sample is assumed to have in a scale-down.
func (t resourceTarget) busy() int64 {
	if t.Percent == 0 {
		return t.Value
	}
	return t.base * int64(max(t.Percent, 100)) / 100
}

// replicasForUsage returns the count that brings the average usage to the target. It
// needs a ready task. Starting and missing tasks only ever dampen a change.
func replicasForUsage(current int, u taskUsage, target resourceTarget, t tolerance) int {
	ratio := target.average(u.total, u.ready) / target.amount()
	if u.missing == 0 && (u.starting == 0 || ratio <= 1) {
		if t.covers(ratio) {
			return current
		}
		return ceil(ratio * float64(u.ready))
	}
	total, tasks := u.total, u.ready
	switch {
	case ratio < 1:
		total, tasks = total+int64(u.missing)*target.busy(), tasks+u.missing
	case ratio > 1:
		tasks += u.missing + u.starting
	}
	damped := target.average(total, tasks) / target.amount()
	n := ceil(damped * float64(tasks))
	reversed := ratio < 1 && damped > 1 || ratio > 1 && damped < 1
	if t.covers(damped) || reversed || damped < 1 && n > current || damped > 1 && n < current {
		return current
	}
	return n
}

// replicasForTotal divides a total among the replicas.
func replicasForTotal(current int, total, perReplica float64, t tolerance) int {
	if current > 0 && t.covers(total/(perReplica*float64(current))) {
		return current
	}
	return ceil(total / perReplica)
}

// replicasForValue scales the running tasks by the ratio of a value to its target.
func replicasForValue(current, running int, ratio float64, t tolerance) int {
	switch {
	case current == 0:
		return ceil(ratio)
	case t.covers(ratio):
		return current
	}
	return ceil(ratio * float64(running))
}

// change is an earlier scaling step.
type change struct {
	at    time.Time
	delta int
}

// rateLimit returns the furthest count that b allows in a direction, +1 or -1. Unlike
// in Kubernetes, replicas that were added within the period are not exempt from the limit
// on removals, because a service could then drop back in one step.
func rateLimit(current, direction int, b autoscale.Behavior, changes []change, now time.Time) int {
	start := current // at the beginning of the period
	for _, c := range changes {
		if now.Sub(c.at) < b.Period && (direction > 0 || c.delta < 0) {
			start -= c.delta
		}
	}
	start = max(start, 0)
	byPercent := start * b.Percent / 100
	if start*b.Percent%100 != 0 || start == 0 {
		byPercent++ // a percentage always allows one replica
	}
	step := max(b.Replicas, byPercent)
	switch {
	case b.Select == autoscale.SelectDisabled:
		return current
	case b.Percent == 0:
		step = b.Replicas
	case b.Replicas > 0 && b.Select == autoscale.SelectMin:
		step = min(b.Replicas, byPercent)
	}
	if direction > 0 {
		return max(current, start+step)
	}
	return min(current, start-step)
}
