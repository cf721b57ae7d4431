// Package history keeps the failures of tasks, job runs and deploys after those objects are gone.
// It owns Failure and FailureCount.
//
// It reads the changes of the state, which every manager remembers, so it sees a task that was
// reaped at once, and a new leader counts what the previous one had not stored.
package history

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/api/stackspec"
	"shoal/internal/backoff"
	"shoal/internal/text/plain"
	"shoal/manager/controller"
	"shoal/manager/remote/failurelog"
	"shoal/raftstore/state"
)

const (
	maxLineBytes = 500
	// roundLogBytes is shared by the records of one round.
	roundLogBytes = 128 << 10
	// The pause after a write grows with its size, which bounds the write rate. Failures accumulate meanwhile.
	writePause     = time.Second
	pausePerChange = 50 * time.Millisecond
	// subjectsPerUpdate bounds the size of a Raft entry.
	subjectsPerUpdate = 200
)

// Recorder is the controller. All fields are required.
type Recorder struct {
	Store controller.Store
	Tail  controller.Tail
	// DeployLogs returns the output that was read before a failed deploy was rolled back, or nil.
	DeployLogs func(*stackspec.Stack) *stackspec.TaskLogs
}

// Run records failures until ctx ends.
func (r Recorder) Run(ctx context.Context) error {
	var seen uint64
	var pruneAt time.Time
	return controller.Loop(ctx, r.Store, controller.Every(200*time.Millisecond), func(ctx context.Context) (time.Time, error) {
		v, now := r.Store.View(), time.Now()
		updates := plan(v, observe(v, seen, r.DeployLogs), now)
		seen = v.Index()
		if len(updates) == 0 && now.Before(pruneAt) {
			return pruneAt, nil
		}
		pruneAt = now.Add(time.Hour)
		r.readLogs(ctx, v, updates)
		written, err := r.write(ctx, updates)
		if err != nil || written == 0 {
			return pruneAt, err
		}
		return pruneAt, backoff.Pause(ctx, writePause+time.Duration(written)*pausePerChange)
	})
}

// write commits each count together with its records, and then applies the limits.
func (r Recorder) write(ctx context.Context, updates []*update) (written int, err error) {
	commit := func(changes []state.Change) error {
		if len(changes) == 0 {
			return nil
		}
		written += len(changes)
		return r.Store.Update(ctx, func(*state.View) ([]state.Change, error) { return changes, nil })
	}
	for chunk := range slices.Chunk(updates, subjectsPerUpdate) {
		var changes []state.Change
		for _, u := range chunk {
			changes = append(changes, state.Put(&u.count))
			for _, o := range u.records {
				changes = append(changes, state.Put(&state.Failure{Record: o.Failure}))
			}
		}
		if err := commit(changes); err != nil {
			return written, err
		}
	}
	err = commit(prune(r.Store.View(), time.Now()))
	return written, err
}

// readLogs completes the records with output that is bounded, and safe for a terminal.
func (r Recorder) readLogs(ctx context.Context, v *state.View, updates []*update) {
	var records []*observation
	for _, u := range updates {
		records = append(records, u.records...)
	}
	var readers sync.WaitGroup
	for _, o := range records {
		readers.Go(func() {
			if o.Logs == "" {
				o.Logs = failurelog.Read(ctx, r.Tail, v, o.task)
			}
			text := strings.Join(plain.Lines(o.Logs, maxLineBytes), "\n")
			o.Logs = failurelog.Trim(text, min(failurelog.MaxBytes, roundLogBytes/len(records)))
		})
	}
	readers.Wait()
}
