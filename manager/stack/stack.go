// Package stack sees stacks through: it follows a deploy until every service has
// converged or one will not, brings an atomic one that fails back to what was
// there before, and takes a removed stack apart, dependents first.
//
// It owns what becomes of a Stack once a user has deployed, rolled back or
// removed it, and StackRevision.Outcome; and it removes what belongs to a stack
// that is to go. Volumes stay.
package stack

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/stackspec"
	"shoal/internal/backoff"
	"shoal/raftstore/state"
)

// Store is the replicated state as the leader sees it.
type Store interface {
	Changed() <-chan struct{}
	View() *state.View
	Update(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error
}

// Restore returns the changes that bring a revision of a stack back as its next
// one; why is told with it. It is pure.
type Restore func(v *state.View, stack string, revision uint64, why string, now time.Time) ([]state.Change, error)

// Config is what a Follower needs. Zero values take the default named.
type Config struct {
	Store   Store        // required
	Restore Restore      // required
	Log     *slog.Logger // slog.Default()
}

const (
	// spacing is the least time between two rounds: below what anybody who waits
	// for a deploy notices, and far above what a round costs.
	spacing = 100 * time.Millisecond
	// retry is when a full disk is tried again.
	retry = 5 * time.Second
)

// Follower is the loop. Only the leader runs it.
type Follower struct {
	store   Store
	restore Restore
	log     *slog.Logger
}

// New checks c and returns a Follower.
func New(c Config) (*Follower, error) {
	if c.Store == nil || c.Restore == nil {
		return nil, fmt.Errorf("stack: no store or no way to restore given: %w", errdefs.ErrInvalidArgument)
	}
	if c.Log == nil {
		c.Log = slog.Default()
	}
	return &Follower{store: c.Store, restore: c.Restore, log: c.Log}, nil
}

// term is what the loop knows within one term of the leader. All of it can be
// had from the state again.
type term struct {
	seen  uint64               // index up to which changes were noted
	dirty map[string]bool      // stacks to look at
	due   map[string]time.Time // stacks to look at later
}

// Run follows stacks until ctx ends.
func (f *Follower) Run(ctx context.Context) error {
	t := &term{dirty: map[string]bool{}, due: map[string]time.Time{}}
	everything(f.store.View(), t.dirty)
	for {
		changed := f.store.Changed() // taken before the read, so no entry is missed
		t.note(f.store.View())
		if err := f.round(ctx, t); err != nil {
			return fmt.Errorf("reconcile stacks: %w", err)
		}
		if err := backoff.Pause(ctx, spacing); err != nil {
			return err
		}
		if err := backoff.Until(ctx, changed, t.next()); err != nil {
			return err
		}
	}
}

// note adds the stacks that changes since the last note may matter to, and those
// whose time has come.
func (t *term) note(v *state.View) {
	if events, ok := v.Since(t.seen); ok {
		touched(v, events, t.dirty)
	} else {
		everything(v, t.dirty)
	}
	t.seen = v.Index()
	now := time.Now()
	for name, at := range t.due {
		if !now.Before(at) {
			t.dirty[name] = true
		}
	}
}

func (t *term) next() (at time.Time) {
	for _, due := range t.due {
		if at.IsZero() || due.Before(at) {
			at = due
		}
	}
	return at
}

func everything(v *state.View, dirty map[string]bool) {
	for s := range v.Stacks() {
		dirty[s.Name] = true
	}
}

// touched notes the stacks whose parts have changed. What is being taken apart
// also waits for others to let go of it.
func touched(v *state.View, events []state.Event, dirty map[string]bool) {
	for _, e := range events {
		for _, o := range []state.Object{e.Old, e.New} {
			switch o := o.(type) {
			case *state.Stack:
				dirty[o.Name] = true
			case *state.Service:
				dirty[o.Spec.Labels[stackspec.Label]] = true
			case *state.Network:
				dirty[o.Spec.Labels[stackspec.Label]] = true
			case *state.Secret:
				dirty[o.Spec.Labels[stackspec.Label]] = true
			case *state.Config:
				dirty[o.Spec.Labels[stackspec.Label]] = true
			case *state.Task:
				if s := v.Service(o.ServiceID); s != nil {
					dirty[s.Spec.Labels[stackspec.Label]] = true
				}
			}
		}
	}
	delete(dirty, "")
	for s := range v.Stacks() {
		if (s.Going() || s.Phase == stackspec.RollingBack) && len(events) > 0 {
			dirty[s.Name] = true
		}
	}
}

// round looks at all dirty stacks, and takes the lock of the state only for those
// that need something.
func (f *Follower) round(ctx context.Context, t *term) error {
	for name := range t.dirty {
		out := plan(f.store.View(), name, time.Now(), f.restore)
		if len(out.changes) > 0 {
			err := f.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
				out = plan(v, name, time.Now(), f.restore)
				return out.changes, nil
			})
			switch {
			case errdefs.IsResourceExhausted(err): // the disk is nearly full: nothing new is taken
				f.log.Warn("failed to reconcile stack", "stack", name, "error", err)
				out = outcome{due: time.Now().Add(retry)}
			case err != nil:
				return err
			case out.news != "":
				f.log.Info("stack", "stack", name, "phase", out.phase, "message", out.news)
			}
		}
		delete(t.dirty, name)
		delete(t.due, name)
		if !out.due.IsZero() {
			t.due[name] = out.due
		}
	}
	return nil
}
