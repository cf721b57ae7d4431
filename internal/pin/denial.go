package pin

import (
	"fmt"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/internal/enginerr"
)

// refusedLogin is part of the API: the status of a response does not say whether shoal or the registry has refused.
const refusedLogin = "the registry refused the login"

// IsDenied reports whether the lookup of an image failed for lack of access.
func IsDenied(err error) bool {
	if err == nil || enginerr.RegistryBusy.Matches(err.Error()) {
		return false
	}
	return errdefs.IsUnauthorized(err) || errdefs.IsPermissionDenied(err) || enginerr.RegistryDenied.Matches(err.Error())
}

// MarkRefusedLogin marks the error of a lookup with credentials, if it is a denial.
func MarkRefusedLogin(err error) error {
	if !IsDenied(err) {
		return err
	}
	return fmt.Errorf("%s: %w", refusedLogin, err)
}

// IsRefusedLogin recognizes the mark of [MarkRefusedLogin], also in a response.
func IsRefusedLogin(err error) bool { return err != nil && strings.Contains(err.Error(), refusedLogin) }
