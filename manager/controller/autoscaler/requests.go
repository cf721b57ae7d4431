package autoscaler

import (
	"fmt"

	"shoal/api/autoscale"
	"shoal/api/rollout"
	"shoal/api/usage"
	"shoal/manager/plan/query"
)

const (
	// minLatencySample is the least number of recent requests for a 95th percentile. It then takes three slow ones.
	minLatencySample = 50
	// maxLatencyRatio limits a step, because latency grows much faster than the load that causes it.
	maxLatencyRatio = 2
)

// requestSignals includes the load of a canary, which the active tasks get back in an abort, but not its latency.
func (e *evaluation) requestSignals() (all []autoscale.Signal) {
	var rate, inFlight float64
	var active usage.Counts
	for _, r := range e.inputs.requests[e.service.ID] {
		rate += float64(r.Recent.Requests) / usage.RecentWindow.Seconds()
		inFlight += float64(r.InFlight)
		if r.Revision != 0 && e.service.Rollout.RoleOf(r.Revision) == rollout.Active {
			active.Add(r.Recent)
		}
	}
	if e.policy.RPS > 0 {
		all = append(all, e.loadSignal(autoscale.RPS, rate, e.policy.RPS))
	}
	if e.policy.InFlight > 0 {
		all = append(all, e.loadSignal(autoscale.InFlight, inFlight, e.policy.InFlight))
	}
	if e.policy.P95 > 0 {
		all = append(all, e.latencySignal(active))
	}
	return all
}

func (e *evaluation) loadSignal(source autoscale.Source, total, perReplica float64) autoscale.Signal {
	s := autoscale.Signal{
		Source: source, Value: total / float64(max(e.current, 1)), Target: perReplica,
		Proposed: replicasForTotal(e.current, total, perReplica, e.tolerance()),
	}
	switch {
	case !query.Proxied(e.service):
		s.Error = "the service has no route"
	case e.inputs.silent != "":
		s.Error = fmt.Sprintf("node %s does not report requests", e.inputs.silent)
	case e.inputs.nodes == 0:
		s.Error = "no node reports requests"
	}
	return s
}

// latencySignal proposes nothing unless the target is exceeded. It has no errors, which would prevent a scale-down.
func (e *evaluation) latencySignal(c usage.Counts) autoscale.Signal {
	s := autoscale.Signal{Source: autoscale.P95, Unit: autoscale.UnitSeconds, Value: c.P95().Seconds(), Target: e.policy.P95.Seconds()}
	if ratio := s.Value / s.Target; c.Requests >= minLatencySample && ratio > 1+e.tolerance().up {
		warm := e.tasks.cpu.ready + e.tasks.cpu.missing // newer tasks have not lowered the latency yet
		s.Proposed = max(e.current, ceil(min(ratio, maxLatencyRatio)*float64(warm)))
	}
	return s
}
