package client

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/apierr"
)

func TestRetryOutageKeepsTheRequestID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		responses := []error{errNoResponse, errdefs.ErrUnavailable, errdefs.ErrConflict}
		var ids []string
		_, err := RetryOutage(t.Context(), time.Minute, func(ctx context.Context) (int, error) {
			id, _ := ctx.Value(requestIDKey{}).(string)
			ids = append(ids, id)
			return 0, responses[len(ids)-1]
		})
		if !errdefs.IsConflict(err) || ids[0] == "" || len(slices.Compact(ids)) != 1 {
			t.Errorf("error %v, request IDs %q", err, ids)
		}
	})
}

func TestRetryStaleIsLimited(t *testing.T) {
	attempts := 0
	err := RetryStale(func() error {
		attempts++
		return apierr.OutOfSequence()
	})
	if err == nil || attempts != UpdateAttempts {
		t.Errorf("error %v after %d attempts", err, attempts)
	}
}
