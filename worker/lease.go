package worker

import (
	"context"
	"log/slog"
	"slices"

	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/executor"
	"shoal/worker/volume/guard"
	"shoal/worker/volume/lease"
)

// openLeases returns nil if this worker cannot run a guard. Its volumes then do not fail over.
func (w *Worker) openLeases() executor.Leases {
	host, simulated := w.engine.(guard.Host)
	if w.cfg.RenewLeases == nil || !simulated && !w.cfg.Helpers {
		return nil
	}
	if !simulated {
		host = guard.System{ProgramDir: w.cfg.Dir}
	}
	w.leases = lease.New(lease.Config{
		Dir: guard.Dir(w.cfg.LeaseDir), Host: host, Engine: w.engine, TaskLabel: executor.TaskLabel,
		Tasks: w.held.tasks, Renew: w.cfg.RenewLeases, Log: w.log,
	})
	return w.leases
}

// StoppedByLease returns the services whose tasks were stopped because a lease ended, and are still assigned to run here.
func (w *Worker) StoppedByLease() (services []assignment.Service) {
	if w.leases == nil {
		return nil
	}
	for _, t := range w.held.tasks() {
		isStopped := t.Desired == taskstate.Running && t.Status.ContainerID != "" && w.leases.Stopped(t.Status.ContainerID)
		isListed := slices.ContainsFunc(services, func(s assignment.Service) bool { return s.ID == t.ServiceID })
		if isStopped && !isListed && t.Spec != nil {
			services = append(services, assignment.Service{ID: t.ServiceID, Name: t.ServiceName, Stack: t.Spec.ServiceLabels[stackspec.Label]})
		}
	}
	return services
}

// renewLeases lets the leases end while the engine is down, so that the volumes fail over. The session logs that.
func (w *Worker) renewLeases(ctx context.Context) error {
	return w.presence.while(ctx, slog.New(slog.DiscardHandler), w.leases.Run)
}
