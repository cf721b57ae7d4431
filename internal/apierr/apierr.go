// Package apierr creates errors that reach users unchanged: the errdefs kind
// selects the HTTP status, and the text is the whole message.
package apierr

import (
	"fmt"

	"github.com/containerd/errdefs"
)

// Invalid reports a malformed request: status 400.
func Invalid(format string, args ...any) error {
	return errdefs.ErrInvalidArgument.WithMessage(fmt.Sprintf(format, args...))
}
