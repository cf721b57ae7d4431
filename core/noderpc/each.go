package noderpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
)

const defaultAtOnce = 256

// CallTime is the least timeout for a call to another node. With TCP and TLS a call takes three
// round trips, of up to 600 ms each, and one lost packet adds a second.
const CallTime = 3 * time.Second

// ErrDown is the reply of a node that was not called because it is down.
var ErrDown = errors.New("node is down")

// Fanout selects the nodes that Each calls, and limits the calls.
type Fanout[N any] struct {
	Nodes   []N
	Down    func(N) bool  // nil: nodes that are down are called too
	Timeout time.Duration // of each call; 0: only the context limits it
	AtOnce  int           // default: 256
}

// Reply is the outcome of one call.
type Reply[T any] struct {
	Value T
	Err   error
}

// Each calls the nodes concurrently, and returns their replies in the order of the nodes.
// A node that fails does not affect the others.
func Each[N, T any](ctx context.Context, f Fanout[N], call func(context.Context, N) (T, error)) []Reply[T] {
	replies := make([]Reply[T], len(f.Nodes))
	var calls errgroup.Group
	calls.SetLimit(cmp.Or(f.AtOnce, defaultAtOnce))
	for i, node := range f.Nodes {
		calls.Go(func() error {
			replies[i].Value, replies[i].Err = callOne(ctx, f, node, call)
			return nil
		})
	}
	_ = calls.Wait() // errors are in the replies
	return replies
}

func callOne[N, T any](ctx context.Context, f Fanout[N], node N, call func(context.Context, N) (T, error)) (value T, err error) {
	if f.Down != nil && f.Down(node) {
		return value, ErrDown
	}
	if f.Timeout == 0 {
		return call(ctx, node)
	}
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	value, err = call(ctx, node)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("node did not respond within %s", f.Timeout)
	}
	return value, err
}

// Run is Each for calls without a result. It returns the error of the first node that failed.
func (f Fanout[N]) Run(ctx context.Context, call func(context.Context, N) error) error {
	for _, r := range Each(ctx, f, func(ctx context.Context, node N) (struct{}, error) { return struct{}{}, call(ctx, node) }) {
		if r.Err != nil {
			return r.Err
		}
	}
	return nil
}
