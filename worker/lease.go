package worker

import (
	"context"
	"log/slog"

	"shoal/internal/guard"
	"shoal/worker/executor"
	"shoal/worker/internal/lease"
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

// renewLeases lets the leases end while the engine is down, so that the volumes fail over. The session logs that.
func (w *Worker) renewLeases(ctx context.Context) error {
	return w.presence.while(ctx, slog.New(slog.DiscardHandler), w.leases.Run)
}
