package noderpc

import "context"

type pollKey struct{}

// AsPoll marks calls that are repeated every few seconds, and for which nobody waits. They may use a
// connection that is slower to notice the loss of a node, and that costs nothing between the calls.
func AsPoll(ctx context.Context) context.Context { return context.WithValue(ctx, pollKey{}, true) }

// IsPoll reports whether ctx comes from AsPoll.
func IsPoll(ctx context.Context) bool { return ctx.Value(pollKey{}) != nil }
