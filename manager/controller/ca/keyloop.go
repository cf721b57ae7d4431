package ca

import (
	"context"
	"fmt"
	"time"

	"shoal/raftstore/state"
)

// rotation is a kind of key that the cluster replaces by itself. due and plan are
// pure: the next key is drawn before.
type rotation struct {
	name string
	// due is how long the keys may stay as they are; known is false where there is
	// no cluster yet.
	due func(v *state.View, now time.Time) (wait time.Duration, known bool)
	// plan takes the next step, if one is due.
	plan func(v *state.View, now time.Time, fresh []byte) []state.Change
}

// keep takes the steps of r when they are due, until ctx ends.
func (c *CA) keep(ctx context.Context, r rotation) error {
	for {
		changed := c.store.Changed()
		wait, known := r.due(c.store.View(), time.Now())
		if known && wait <= 0 {
			now, fresh := time.Now(), newSecret()
			err := c.store.Update(ctx, func(v *state.View) ([]state.Change, error) { return r.plan(v, now, fresh), nil })
			if err != nil {
				return fmt.Errorf("rotate the key of %s: %w", r.name, err)
			}
			c.log.Info("cluster keys rotated", "of", r.name)
			continue
		}
		timer := time.NewTimer(wait)
		if !known {
			timer.Stop()
		}
		select {
		case <-changed:
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return ctx.Err()
		}
		timer.Stop()
	}
}
