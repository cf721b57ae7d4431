package builder

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"shoal/internal/backoff"
)

const scanEvery = 200 * time.Millisecond

// stepMount is in the mountinfo of BuildKit's steps, which get their hosts file from its directory in the engine's data root.
var stepMount = regexp.MustCompile(`/buildkit/executor/hosts\S* /etc/hosts `)

// exposeSteps makes the processes of BuildKit's steps the first that the kernel kills when memory runs out, until ctx ends.
// They have no limit, and inherit the engine's protection, so a task would otherwise be killed in their place.
func exposeSteps(ctx context.Context, proc string) {
	// A new process is read in several scans, because the first of a step gets its mounts after it has started.
	const scans = 5
	remaining := map[string]int{}
	for _, pid := range processes(proc) {
		remaining[pid] = 0
	}
	for backoff.Pause(ctx, scanEvery) == nil {
		next := map[string]int{}
		for _, pid := range processes(proc) {
			left, isKnown := remaining[pid]
			if !isKnown {
				left = scans
			}
			next[pid] = max(left-1, 0)
			if left > 0 {
				expose(filepath.Join(proc, pid))
			}
		}
		remaining = next
	}
}

func processes(proc string) (pids []string) {
	entries, _ := os.ReadDir(proc) // the guard works without them
	for _, e := range entries {
		if _, err := strconv.Atoi(e.Name()); err == nil {
			pids = append(pids, e.Name())
		}
	}
	return pids
}

// expose ignores errors, because the process may have exited. Its children inherit the score.
func expose(process string) {
	const killFirst = "1000"
	if mounts, _ := os.ReadFile(filepath.Join(process, "mountinfo")); stepMount.Match(mounts) {
		_ = os.WriteFile(filepath.Join(process, "oom_score_adj"), []byte(killFirst), 0o600)
	}
}
