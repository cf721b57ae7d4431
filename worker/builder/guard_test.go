package builder

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/imagespec"
	"shoal/core/imagebuild"
	"shoal/internal/backoff"
)

const gib = 1 << 30

func plenty() Resources {
	return Resources{MemoryTotal: 4 * gib, MemoryAvailable: 3 * gib, DiskTotal: 100 * gib, DiskFree: 50 * gib}
}

func TestShortages(t *testing.T) {
	for name, c := range map[string]struct {
		resources Resources
		want      string
	}{
		"plenty":                 {plenty(), ""},
		"unknown":                {Resources{}, ""},
		"memory":                 {Resources{MemoryTotal: 4 * gib, MemoryAvailable: 200 << 20}, "256MiB of memory"},
		"swap counts":            {Resources{MemoryTotal: gib, MemoryAvailable: 50 << 20, SwapFree: gib}, ""},
		"a small host has less":  {Resources{MemoryTotal: gib, MemoryAvailable: 200 << 20}, ""},
		"disk":                   {Resources{DiskTotal: 100 * gib, DiskFree: gib}, "2GiB of the node's disk"},
		"a small disk has less":  {Resources{DiskTotal: 5 * gib, DiskFree: gib}, ""},
		"a large disk at 5% too": {Resources{DiskTotal: 1000 * gib, DiskFree: 50 * gib}, ""},
	} {
		if got := c.resources.shortage(); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func guarded(proc string, resources func() Resources) *Builder {
	return New(Config{Proc: proc, Resources: resources, Record: func(_ context.Context, build func() error) error { return build() }})
}

func TestGuardStopsABuildThatTakesTheReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var used atomic.Int64
		b := guarded(t.TempDir(), func() Resources {
			r := plenty()
			r.MemoryAvailable -= used.Load()
			return r
		})
		err := b.Guard(t.Context(), func(ctx context.Context, _ imagebuild.Limits) error {
			for backoff.Pause(ctx, time.Millisecond) == nil {
				used.Add(1 << 20)
			}
			return ctx.Err()
		})
		if _, hasFailed := errors.AsType[*imagespec.BuildFailure](err); !hasFailed || used.Load() > plenty().MemoryAvailable-memoryReserve/2 {
			t.Errorf("after %d MiB: %v", used.Load()>>20, err)
		}
		err = b.Guard(t.Context(), func(context.Context, imagebuild.Limits) error { return errors.New("it has started") })
		if !strings.Contains(fmt.Sprint(err), "was not started") {
			t.Errorf("without memory: %v", err)
		}
	})
}

func TestStoppedBuildDoesNotFailTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var used atomic.Int64
		b := guarded(t.TempDir(), func() Resources {
			r := plenty()
			r.MemoryAvailable -= used.Load()
			return r
		})
		err := b.Guard(t.Context(), func(ctx context.Context, _ imagebuild.Limits) error {
			used.Store(plenty().MemoryAvailable)
			<-ctx.Done()
			// The engine ends the step some time after the request, and its memory returns gradually.
			time.AfterFunc(2*time.Second, func() {
				for used.Add(-8<<20) > 0 {
					time.Sleep(time.Millisecond) // virtual time
				}
			})
			return ctx.Err()
		})
		if _, hasFailed := errors.AsType[*imagespec.BuildFailure](err); !hasFailed {
			t.Errorf("the greedy build: %v", err)
		}
		err = b.Guard(t.Context(), func(_ context.Context, limits imagebuild.Limits) error {
			if want := plenty().limits(); limits != want {
				t.Errorf("the next build has the limits %+v, want %+v", limits, want)
			}
			return nil
		})
		if err != nil {
			t.Errorf("the next build: %v", err)
		}
	})
}

func TestOnlyNewStepsOfBuildKitAreExposed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		proc := t.TempDir()
		start := func(pid, root string) {
			mounts := "1 2 8:1 /var/lib/docker/" + root + " /etc/hosts ro - ext4 /dev/sda rw\n"
			if err := errors.Join(os.Mkdir(filepath.Join(proc, pid), 0o700), os.WriteFile(filepath.Join(proc, pid, "mountinfo"), []byte(mounts), 0o600)); err != nil {
				t.Error(err)
			}
		}
		start("10", "buildkit/executor/hosts")
		_ = guarded(proc, plenty).Guard(t.Context(), func(ctx context.Context, _ imagebuild.Limits) error {
			synctest.Wait()
			start("11", "buildkit/executor/hosts.abc")
			start("12", "containers/abc/hosts")
			return backoff.Pause(ctx, time.Second)
		})
		for pid, want := range map[string]string{"10": "", "11": "1000", "12": ""} {
			if got, _ := os.ReadFile(filepath.Join(proc, pid, "oom_score_adj")); string(got) != want {
				t.Errorf("process %s has the score %q, want %q", pid, got, want)
			}
		}
	})
}
