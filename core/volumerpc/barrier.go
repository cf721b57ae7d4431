package volumerpc

import "context"

// Stage is a point at which a snapshot with a Barrier waits for those on the other nodes.
type Stage int

// The stages, in their order.
const (
	Precopied Stage = iota + 1 // most data has been copied
	Prepared                   // the hooks have run
	Paused                     // the writers are paused
	Captured                   // the copies are complete; only a node with Held storage waits here
	Released                   // no snapshot reaches it
)

// Advance lets the snapshot with a Barrier continue until it reaches a stage.
type Advance struct {
	Barrier string
	Stage   Stage
}

// Synchronizer extends an Agent with snapshots that span nodes.
type Synchronizer interface {
	// Advance returns when the stage is reached. It may precede the call of Snapshot, and does not notice its end.
	Advance(context.Context, Advance) error
}

// Advance implements Synchronizer.
func (c *Client) Advance(ctx context.Context, r Advance) error { return c.change(ctx, "advance", r) }
