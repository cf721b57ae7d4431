package ingress

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"shoal/api/ingress"
	"shoal/api/usage"
	"shoal/worker/ingress/proxy"
)

// status is the result of the last round. It is not changed once it is published.
type status struct {
	table    *proxy.Table
	process  *process // that accepts connections; nil: none
	allPorts bool     // it has both ports
	taskless bool     // it reaches no task, or may use none
	// drainingSince is zero unless the table says that the node is draining.
	drainingSince time.Time

	problems []string
	traffic  map[string]ingress.Traffic
	requests []usage.Requests // of each process
}

func (s *Supervisor) publish(ctx context.Context, problems []string) {
	if ctx.Err() != nil {
		return
	}
	next := status{table: s.table, process: s.accepting(), problems: slices.Concat(problems, s.refused), traffic: s.traffic()}
	for _, p := range s.processes {
		next.requests = append(next.requests, p.last.Requests...)
	}
	if p := next.process; p != nil {
		next.allPorts = !slices.Contains(p.last.Spec.Ports[:], 0)
		next.problems = append(next.problems, p.last.Report.Problems...)
		next.taskless = p.last.Isolated || p.last.Excluded
		if p.last.Isolated {
			next.problems = append(next.problems, "this node reaches no task, and fails its health check: check its network and firewall")
		}
	}
	s.mu.Lock()
	before := s.status
	if s.table != nil && s.table.Draining {
		next.drainingSince = cmp.Or(before.drainingSince, time.Now())
	}
	s.status = next
	s.mu.Unlock()
	for _, problem := range next.problems {
		if !slices.Contains(before.problems, problem) {
			s.cfg.Log.Warn("ingress proxy has a problem", "problem", problem)
		}
	}
	var addr netip.Addr
	if s.table != nil {
		addr = s.table.Settings.FloatingAddr
		s.wake(ctx, next.traffic)
	}
	s.address.set(ctx, addr)
}

// reportBusy includes the requests of draining processes.
func (s *Supervisor) reportBusy() {
	var busy []string
	for _, p := range s.processes {
		busy = append(busy, p.last.Busy...)
	}
	slices.Sort(busy)
	busy = slices.Compact(busy)
	if s.cfg.Busy != nil && !slices.Equal(busy, s.busy) {
		s.busy = busy
		s.cfg.Busy(busy)
	}
}

// traffic includes the requests of draining processes.
func (s *Supervisor) traffic() map[string]ingress.Traffic {
	if len(s.processes) == 0 || s.table == nil {
		return nil
	}
	sums := make(map[string]ingress.Traffic, len(s.table.Services))
	for _, p := range s.processes {
		for id, t := range p.last.Report.Services {
			if sum, found := sums[id]; found {
				t.InFlight, t.Rate, t.Idle = sum.InFlight+t.InFlight, sum.Rate, min(sum.Idle, t.Idle)
			}
			if p.last.Draining {
				t.Unreachable = sums[id].Unreachable
				t.Routes = sums[id].Routes
			}
			sums[id] = t
		}
		for _, r := range p.last.Requests {
			sum := sums[r.ServiceID]
			sum.Rate += float64(r.Recent.Requests) / usage.RecentWindow.Seconds()
			sums[r.ServiceID] = sum
		}
	}
	delete(sums, "") // see reserveHosts
	return sums
}

func (s *Supervisor) currentStatus() status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

func (st status) serving() bool {
	return st.table != nil && st.process != nil && st.process.responsive()
}

// eligible reports whether this node may hold the floating address.
func (s *Supervisor) eligible() bool {
	st := s.currentStatus()
	address := s.address.state.Load()
	isHandingOver := address != nil && address.holding && time.Since(st.drainingSince) < proxy.HandoverTime
	return st.serving() && st.allPorts && (!st.table.Draining || isHandingOver) && !st.taskless
}

// Report returns the state of the proxy about a second ago, without waiting for it. Its maps must not be changed.
func (s *Supervisor) Report() ingress.Report {
	st := s.currentStatus()
	r := ingress.Report{Serving: st.serving(), Problems: slices.Clone(st.problems), Services: st.traffic}
	if st.table != nil {
		r.Version = st.table.Version
	}
	if st.process != nil && !r.Serving {
		r.Problems = append(r.Problems, "the proxy does not respond, and will be restarted: check the node's load")
	}
	if address := s.address.state.Load(); address != nil {
		r.Floating = address.holding
		if address.problem != nil {
			r.Problems = append(r.Problems, address.problem.Error())
		}
	}
	return r
}

// AddTraffic adds the requests for metered services to their connections.
func (s *Supervisor) AddTraffic(list []usage.Traffic) []usage.Traffic {
	traffic := s.currentStatus().traffic
	for i := range list {
		c := &list[i]
		if t, ok := traffic[c.ServiceID]; ok {
			c.Open, c.Rate, c.Idle = c.Open+t.InFlight, c.Rate+t.Rate, min(c.Idle, t.Idle)
		}
	}
	return list
}
