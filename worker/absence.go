package worker

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"shoal/internal/backoff"
)

// maxAbsence is when the leader gives up the tasks of a node that is down. A node that was off for longer waits for
// a manager before it restarts them, because they have long been replaced, updated or removed.
const maxAbsence = 24 * time.Hour

// lastRunFile has only the format. Its modification time is when the daemon was last running.
const lastRunFile = "last-run"

func wasLongAbsent(dir string, now time.Time) bool {
	info, err := os.Stat(filepath.Join(dir, lastRunFile))
	return err == nil && now.Sub(info.ModTime()) > maxAbsence
}

// recordRunning does not end an absence before a manager has confirmed the tasks, so that a second reboot changes nothing.
func (w *Worker) recordRunning(ctx context.Context) error {
	for {
		pause := time.Minute
		if !w.isOutdated.Load() {
			pause = time.Hour
			if err := os.WriteFile(filepath.Join(w.cfg.Dir, lastRunFile), []byte(format), 0o600); err != nil {
				w.log.Warn("failed to record that the daemon is running", "error", err)
			}
		}
		if err := backoff.Pause(ctx, pause); err != nil {
			return err
		}
	}
}
