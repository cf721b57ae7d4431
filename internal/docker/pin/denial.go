package pin

import (
	"fmt"

	"github.com/containerd/errdefs"

	"shoal/internal/apierr"
	"shoal/internal/docker/enginerr"
)

// IsDenied reports whether the lookup of an image failed for lack of access.
func IsDenied(err error) bool {
	if err == nil || enginerr.RegistryBusy.Matches(err.Error()) {
		return false
	}
	return errdefs.IsUnauthorized(err) || errdefs.IsPermissionDenied(err) || enginerr.RegistryDenied.Matches(err.Error())
}

// MarkRefusedLogin marks the error of a lookup with credentials, if it is a denial.
// The status of a response does not say whether shoal or the registry has refused.
func MarkRefusedLogin(err error) error {
	if !IsDenied(err) {
		return err
	}
	return fmt.Errorf("%s: %w", apierr.RefusedLogin, err)
}
