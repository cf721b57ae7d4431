package client

import (
	"context"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/id"
)

// UpdateAttempts limits RetryStale.
const UpdateAttempts = 5

// RetryStale repeats a read-modify-write update that has lost a race with another one.
func RetryStale(update func() error) (err error) {
	for range UpdateAttempts {
		err = update()
		if apierr.ReasonOf(err) != apierr.StaleVersion {
			break
		}
	}
	return err
}

// IsOutage reports whether no daemon or no leader responded.
func IsOutage(err error) bool { return IsConnectionFailed(err) || errdefs.IsUnavailable(err) }

// RetryOutage repeats a write during an outage, for a limited time. All attempts have the
// same request ID, so the write is applied at most once.
func RetryOutage[T any](ctx context.Context, patience time.Duration, write func(context.Context) (T, error)) (T, error) {
	const pause = 200 * time.Millisecond
	ctx = WithRequestID(ctx, id.New())
	deadline := time.Now().Add(patience)
	for {
		result, err := write(ctx)
		if !IsOutage(err) || time.Now().After(deadline) || backoff.Pause(ctx, pause) != nil {
			return result, err
		}
	}
}
