package autoscaler

import (
	"cmp"
	"fmt"
	"time"

	"shoal/api/autoscale"
	"shoal/api/usage"
	"shoal/core/taskstate"
	"shoal/internal/text/plain"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// tasksStarting is the error of a signal that is expected to become available.
const tasksStarting = "tasks are starting"

// taskCounts classifies the tasks that are meant to run.
type taskCounts struct {
	cpu, memory       taskUsage
	running, assigned int
	unplaced          string // why the scheduler cannot place one; empty if it can
}

func (e *evaluation) countTasks() (c taskCounts) {
	for _, t := range e.live {
		if t.Status.State >= taskstate.Assigned {
			c.assigned++
		} else {
			c.unplaced = cmp.Or(c.unplaced, t.Status.Err)
		}
		running := t.Status.State == taskstate.Running
		if running {
			c.running++
		}
		sample, sampled := e.inputs.tasks[t.ID]
		// A node's clock may be ahead; the task was running when the leader last wrote it.
		age := max(e.now.Sub(t.Status.At), e.now.Sub(t.UpdatedAt))
		warm := running && age >= *e.policy.Warmup
		c.cpu.add(sample.NanoCPUs, sampled, warm)
		c.memory.add(sample.Memory, sampled, warm || running && sampled)
	}
	return c
}

func (u *taskUsage) add(amount int64, sampled, ready bool) {
	switch {
	case !ready:
		u.starting++
	case !sampled:
		u.missing++
	default:
		u.total, u.ready = u.total+amount, u.ready+1
	}
}

func (e *evaluation) tolerance() tolerance {
	return tolerance{down: *e.policy.Down.Tolerance, up: *e.policy.Up.Tolerance}
}

func (e *evaluation) signals() (all []autoscale.Signal) {
	p := e.policy
	cpu, memory := query.UsageBase(&e.service.Spec)
	if p.CPU != (autoscale.Target{}) {
		all = append(all, e.resourceSignal(autoscale.CPU, resourceTarget{p.CPU, cpu}, e.tasks.cpu))
	}
	if p.Memory != (autoscale.Target{}) {
		all = append(all, e.resourceSignal(autoscale.Memory, resourceTarget{p.Memory, memory}, e.tasks.memory))
	}
	if e.metered() {
		all = append(all, e.trafficSignals()...)
	}
	all = append(all, e.requestSignals()...)
	for _, x := range p.External {
		all = append(all, e.externalSignal(x))
	}
	return all
}

func (e *evaluation) resourceSignal(source autoscale.Source, target resourceTarget, u taskUsage) autoscale.Signal {
	s := autoscale.Signal{Source: source, Unit: autoscale.UnitBytes, Starting: u.starting, Missing: u.missing}
	scale := 1.0
	if target.Percent > 0 {
		s.Unit = autoscale.UnitPercent
	} else if source == autoscale.CPU {
		s.Unit, scale = autoscale.UnitCPUs, 1e9
	}
	s.Target = target.amount() / scale
	switch {
	case e.current == 0:
	case target.Percent > 0 && target.base == 0:
		s.Error = "the service has no memory reservation or limit"
	case u.ready > 0:
		s.Value = target.average(u.total, u.ready) / scale
		s.Proposed = replicasForUsage(e.current, u, target, e.tolerance())
	case u.missing > 0:
		s.Error = "no node reports the usage of the tasks"
	default:
		s.Error = tasksStarting
	}
	return s
}

// traffic returns the service's connection counts, and why they are incomplete.
func (e *evaluation) traffic() (usage.Traffic, string) {
	t := e.inputs.traffic[e.service.ID]
	switch {
	case e.inputs.silent != "":
		return t.Traffic, fmt.Sprintf("node %s does not report connections", e.inputs.silent)
	case t.nodes < e.inputs.nodes && state.Publishes(&e.service.Spec), t.nodes == 0 && e.tasks.running > 0:
		return t.Traffic, "not every node counts the connections"
	}
	return t.Traffic, ""
}

func (e *evaluation) trafficSignals() (all []autoscale.Signal) {
	t, problem := e.traffic()
	add := func(source autoscale.Source, total, perReplica float64) {
		s := autoscale.Signal{Source: source, Value: total / float64(max(e.current, 1)), Target: perReplica, Error: problem}
		if perReplica > 0 {
			s.Proposed = replicasForTotal(e.current, total, perReplica, e.tolerance())
		} else if total > 0 {
			s.Proposed = 1 // connections only keep the service awake
		}
		all = append(all, s)
	}
	if e.policy.Connections > 0 || e.policy.Min == 0 {
		add(autoscale.Connections, float64(t.Open), e.policy.Connections)
	}
	if e.policy.ConnectionRate > 0 {
		add(autoscale.ConnectionRate, t.Rate, e.policy.ConnectionRate)
	}
	return all
}

func (e *evaluation) externalSignal(x autoscale.External) autoscale.Signal {
	s := autoscale.Signal{Source: x.Kind, Name: plain.Cut(x.Query+x.Field, 80), Target: x.PerReplica + x.Target}
	key, _ := keyOf(e.view, e.service, x)
	r, polled := e.inputs.external[key]
	switch {
	case r.err != nil:
		s.Error = r.err.Error()
		if r.failures >= e.policy.FallbackAfter {
			s.Proposed = e.policy.Fallback
		}
	case !polled || time.Since(r.at) > externalInterval+maxSampleAge:
		s.Error = errNoSample.Error()
	case x.PerReplica > 0:
		s.Value = r.value / float64(max(e.current, 1))
		s.Proposed = replicasForTotal(e.current, r.value, x.PerReplica, e.tolerance())
	case e.current > 0 && e.tasks.running == 0:
		s.Error = tasksStarting
	default:
		s.Value = r.value
		s.Proposed = replicasForValue(e.current, e.tasks.running, r.value/x.Target, e.tolerance())
	}
	return s
}
