package probe

import (
	"context"
	"math"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/runspec"
)

func TestTimeoutExcludesTheEngine(t *testing.T) {
	const delay, exited = 5 * time.Second, math.MaxInt32
	for pid, want := range map[int]time.Duration{os.Getpid(): delay + time.Second, exited: engineTime + time.Second} {
		synctest.Test(t, func(t *testing.T) {
			p := New(Config{TraceExec: func(ctx context.Context, trace func(int)) context.Context {
				trace(0)
				time.AfterFunc(delay, func() { trace(pid) })
				return ctx
			}})
			began := time.Now()
			ctx, cancel := p.withTimeout(t.Context(), &runspec.Probe{Exec: []string{"true"}, Timeout: time.Second})
			defer cancel()
			<-ctx.Done()
			if got := time.Since(began); got != want {
				t.Errorf("process %d timed out after %v, want %v", pid, got, want)
			}
		})
	}
}
