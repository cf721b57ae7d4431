package volumerpc

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
)

// Path is the prefix of the calls. The last element names the method.
const Path = "/rpc/volumes/"

// line is one JSON line of a response. Any number of progress or data lines precede
// exactly one result or error.
type line[T any] struct {
	Progress *volumespec.Progress `json:",omitempty"`
	Data     []byte               `json:",omitempty"` // the next part of an archive
	Result   *T                   `json:",omitempty"`
	Error    *failure             `json:",omitempty"`
}

// none is the result of a call that returns only an error.
type none struct{}

// failure is an error with its kind, which HTTP statuses cannot all distinguish.
type failure struct{ Kind, Message string }

func kinds() map[string]error {
	return map[string]error{
		"invalid-argument":    errdefs.ErrInvalidArgument,
		"not-found":           errdefs.ErrNotFound,
		"already-exists":      errdefs.ErrAlreadyExists,
		"permission-denied":   errdefs.ErrPermissionDenied,
		"resource-exhausted":  errdefs.ErrResourceExhausted,
		"failed-precondition": errdefs.ErrFailedPrecondition,
		"conflict":            errdefs.ErrConflict,
		"aborted":             errdefs.ErrAborted,
		"out-of-range":        errdefs.ErrOutOfRange,
		"not-implemented":     errdefs.ErrNotImplemented,
		"internal":            errdefs.ErrInternal,
		"unavailable":         errdefs.ErrUnavailable,
		"data-loss":           errdefs.ErrDataLoss,
		"unauthenticated":     errdefs.ErrUnauthenticated,
	}
}

func failureOf(err error) *failure {
	kind := errdefs.Resolve(err)
	if errors.Is(kind, context.Canceled) || errors.Is(kind, context.DeadlineExceeded) {
		kind = errdefs.ErrUnavailable // the node is shutting down, or has timed out
	}
	// Resolve does not call Is methods, through which the Docker client's errors have their kind.
	for _, candidate := range []error{kind, err} {
		for _, name := range slices.Sorted(maps.Keys(kinds())) {
			if errors.Is(candidate, kinds()[name]) {
				return &failure{name, err.Error()}
			}
		}
	}
	return &failure{"unknown", err.Error()}
}

func (f *failure) Error() string { return f.Message }

func (f *failure) Unwrap() error {
	if kind := kinds()[f.Kind]; kind != nil {
		return kind
	}
	return errdefs.ErrUnknown
}

// These wrap lists, because an empty one would be encoded as a missing result.
type (
	backups       struct{ Backups []volumespec.Backup }
	anonymousData struct{ Volumes []volumespec.AnonymousData }
)
