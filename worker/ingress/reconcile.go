package ingress

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"shoal/api/ingress"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/worker/ingress/proxy"
)

// adopt connects to the processes that an earlier daemon started.
func (s *Supervisor) adopt(ctx context.Context) {
	entries, _ := os.ReadDir(s.cfg.RunDir) // it exists only after the first process
	for _, entry := range entries {
		socket := filepath.Join(s.cfg.RunDir, entry.Name())
		p, err := dial(socket)
		if err != nil {
			_ = os.Remove(socket) // its process has exited, or does so now
			continue
		}
		s.add(ctx, p)
	}
}

func (s *Supervisor) add(ctx context.Context, p *process) {
	s.processes = append(s.processes, p)
	if err := s.attach(ctx, p); err != nil {
		s.drop(ctx, p, err)
	}
}

// drop ends a process after a failed call, unless the call failed because the daemon stops.
func (s *Supervisor) drop(ctx context.Context, p *process, err error) {
	if ctx.Err() != nil {
		return
	}
	p.kill()
	s.processes = slices.DeleteFunc(s.processes, func(other *process) bool { return other == p })
	if !p.last.Draining && p.drain == 0 {
		s.fail(err)
	}
}

func (s *Supervisor) fail(err error) {
	s.failure = err
	s.failures.Inc()
	s.cfg.Log.Warn("ingress proxy failed; restarting it", "error", err, "log", filepath.Join(s.cfg.StateDir, processLog))
}

func (s *Supervisor) setTable(k assignment.Known) {
	if !k.Ingress.Enabled {
		s.table, s.refused = nil, nil
		s.requests.setServices(nil)
		return
	}
	table := buildTable(k, s.cfg.NodeID, s.table)
	s.taskNodes = taskNodes(table, k)
	s.requests.setServices(table.Services)
	s.refused = reserveHosts(table, s.cfg.DashboardHosts)
	if !reflect.DeepEqual(table, s.table) {
		s.table = table
	}
}

// update sends the table to the processes that lack it, newest first, and collects their reports.
func (s *Supervisor) update(ctx context.Context) {
	for _, p := range slices.Backward(slices.Clone(s.processes)) {
		s.call(ctx, p, request{Table: s.table})
	}
}

func (s *Supervisor) call(ctx context.Context, p *process, r request) {
	r.MayBeIsolated = s.mayBeIsolated()
	r.Stored = p.batches.stored()
	got, err := p.call(r, s.timeout)
	if err != nil {
		s.drop(ctx, p, err)
		return
	}
	s.requests.add(got.Requests, time.Now())
	s.store(&p.batches, got.Batch)
	got.Batch = nil
	p.last = got
}

// mayBeIsolated reports whether the node has no session, or no working path to any task of its routes.
func (s *Supervisor) mayBeIsolated() bool {
	if s.cfg.HasSession != nil && !s.cfg.HasSession() {
		return true
	}
	needsPath := len(s.taskNodes) > 0 && !s.taskNodes[s.cfg.NodeID]
	return needsPath && s.cfg.ReachesAny != nil && !s.cfg.ReachesAny(s.taskNodes)
}

// reconcile starts the process that the table needs. The others drain only once it serves.
func (s *Supervisor) reconcile(ctx context.Context) {
	want, problems := s.bind(ctx)
	if want.Ports == [2]uint16{} {
		s.drainExcept(ctx, nil, disabledDrain)
		s.publish(ctx, problems)
		return
	}
	if s.find(want) == nil && ctx.Err() == nil && !time.Now().Before(s.nextStart) {
		if s.accepting() != nil {
			s.publish(ctx, problems) // after an upgrade, the floating address must be renewed before it expires
		}
		s.replace(ctx, want)
	}
	if current := s.find(want); current != nil {
		s.failure = nil
		s.drainExcept(ctx, current, replacedDrain)
	} else if s.failure != nil {
		problems = append(problems, fmt.Sprintf("the proxy failed (%v): see %s", s.failure, filepath.Join(s.cfg.StateDir, processLog)))
	}
	s.publish(ctx, problems)
}

// bind holds the ports of the table, as far as they are free, and no others.
func (s *Supervisor) bind(ctx context.Context) (want spec, problems []string) {
	want.Program = s.program
	for i, port := range portsOf(s.table) {
		if err := s.listeners.bind(ctx, s.host, port); err != nil {
			problems = append(problems, err.Error())
			continue
		}
		want.Ports[i] = port
	}
	s.listeners.closeExcept(want.Ports[:]...)
	return want, problems
}

func (s *Supervisor) replace(ctx context.Context, want spec) {
	if time.Since(s.nextStart) > s.restart.Max {
		s.restart.Reset()
	}
	defer func() { s.nextStart = time.Now().Add(s.restart.Next()) }()
	p, err := s.start(want)
	if err != nil {
		s.fail(err)
		return
	}
	s.cfg.Log.Info("started the ingress proxy", "http", want.Ports[0], "https", want.Ports[1])
	s.add(ctx, p)
	s.update(ctx)
}

func (s *Supervisor) find(want spec) *process {
	for _, p := range s.processes {
		if !p.last.Draining && p.last.Spec == want {
			return p
		}
	}
	return nil
}

// accepting returns a process that accepts connections, or nil.
func (s *Supervisor) accepting() *process {
	for _, p := range s.processes {
		if !p.last.Draining {
			return p
		}
	}
	return nil
}

func (s *Supervisor) drainExcept(ctx context.Context, current *process, limit time.Duration) {
	for _, p := range slices.Clone(s.processes) {
		if p != current && p.drain != limit {
			p.drain = limit
			s.call(ctx, p, request{Drain: limit})
		}
	}
}

// wake requests a task for each sleeping service with requests. It goes by reports instead of events,
// so that it repeats a call that failed, and finds the requests that arrived while no daemon ran.
func (s *Supervisor) wake(ctx context.Context, traffic map[string]ingress.Traffic) {
	serving := func(t proxy.Task) bool { return t.Serving }
	for _, service := range s.table.Services {
		if s.cfg.Wake == nil || !service.Wake || traffic[service.ID].InFlight == 0 || slices.ContainsFunc(service.Tasks, serving) {
			continue
		}
		_, busy := s.waking.LoadOrStore(service.ID, true)
		if busy {
			continue
		}
		s.running.Go(func() {
			defer s.waking.Delete(service.ID)
			call, cancel := context.WithTimeout(ctx, 5*time.Second)
			defer cancel()
			if err := s.cfg.Wake(call, service.ID); err != nil && ctx.Err() == nil {
				s.cfg.Log.Warn("failed to wake service; retrying", "service", service.Name, "error", err)
			}
			_ = backoff.Pause(ctx, pollInterval/2) // limits the rate of calls
		})
	}
}
