package probe

import (
	"context"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"shoal/api/runspec"
)

// engineTime is how long the engine may take to start a command and to report its end.
const engineTime = 2 * time.Minute

// withTimeout limits one check. For a command, only the time in which its process runs counts:
// otherwise a busy host would restart its healthy containers.
func (p *Prober) withTimeout(ctx context.Context, spec *runspec.Probe) (context.Context, context.CancelFunc) {
	if len(spec.Exec) == 0 || p.cfg.TraceExec == nil {
		return context.WithTimeout(ctx, spec.Timeout)
	}
	ctx, cancel := context.WithTimeout(ctx, spec.Timeout+engineTime)
	var process atomic.Int64
	timer := time.AfterFunc(spec.Timeout, func() {
		pid := process.Load()
		if _, err := os.Stat("/proc/" + strconv.FormatInt(pid, 10)); pid == 0 || err == nil {
			cancel()
		}
	})
	trace := func(pid int) {
		timer.Stop()
		if pid != 0 {
			process.Store(int64(pid))
			timer.Reset(spec.Timeout)
		}
	}
	return p.cfg.TraceExec(ctx, trace), func() {
		timer.Stop()
		cancel()
	}
}
