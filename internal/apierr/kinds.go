package apierr

import (
	"fmt"

	"github.com/containerd/errdefs"
)

// Unavailable reports a request that may succeed later or on another node: status 503.
func Unavailable(format string, args ...any) error {
	return errdefs.ErrUnavailable.WithMessage(fmt.Sprintf(format, args...))
}

// Denied reports a request that the caller is not allowed to make: status 403.
func Denied(format string, args ...any) error {
	return errdefs.ErrPermissionDenied.WithMessage(fmt.Sprintf(format, args...))
}

// Precondition reports a request that the current state does not allow: status 400.
func Precondition(format string, args ...any) error {
	return errdefs.ErrFailedPrecondition.WithMessage(fmt.Sprintf(format, args...))
}

// NotImplemented reports a request that needs another version of shoal: status 501.
func NotImplemented(format string, args ...any) error {
	return errdefs.ErrNotImplemented.WithMessage(fmt.Sprintf(format, args...))
}
