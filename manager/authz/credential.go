package authz

import (
	"fmt"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/route"
	"shoal/raftstore/state"
)

// ErrRevoked is the error for a token or certificate that the cluster does not know.
var ErrRevoked = errdefs.ErrUnauthenticated.WithMessage("the token or certificate is unknown or has been revoked: ask an admin for a new one, or log in again")

// ErrSuspended is the error for a credential or login rule that a restore may have brought back.
var ErrSuspended = errdefs.ErrUnauthenticated.WithMessage(
	`access is suspended because the cluster was restored from a backup: an admin must run "shoal token confirm" on a manager, or over SSH`)

// Holder returns the caller who presents a stored credential.
func Holder(c *state.Credential) Caller {
	rights := c.Identity.Rights
	caller := Caller{
		Role: route.Deployer, Name: c.Identity.Name, Credential: c.ID, Rights: &rights,
		Description: fmt.Sprintf("%s %s (%s)", c.Type(), c.Identity.Name, rights.Role),
	}
	if login := c.Identity.Login; login.Provider != "" {
		caller.Description = fmt.Sprintf("%s via %s (%s)", login.User, login.Provider, rights.Role)
	}
	switch {
	case rights.Unrestricted():
		caller.Role, caller.Rights = route.Client, nil
	case rights.Role != access.Deployer && rights.Role != access.Admin:
		caller.Role = route.Viewer
	case rights.Has(access.Engine):
		caller.Role = route.EngineUser
	}
	return caller
}

// CheckCredential fails if the caller's stored credential is revoked, expired or suspended in v.
func (c Caller) CheckCredential(v *state.View, now time.Time) error {
	if c.Credential == "" {
		return nil
	}
	switch stored := v.Credential(c.Credential); {
	case stored == nil:
		return ErrRevoked
	case stored.Identity.Expired(now):
		return errdefs.ErrUnauthenticated.WithMessage(fmt.Sprintf("%s expired at %s: ask an admin for a new one", c, stored.Identity.ExpiresAt.Format(time.RFC3339)))
	case v.IsSuspended(stored):
		return ErrSuspended
	}
	return nil
}

// Identity describes the caller to itself. v is only needed for a stored credential.
func (c Caller) Identity(v *state.View) access.Identity {
	if c.Credential == "" {
		return access.Identity{Name: c.String(), Role: access.Admin}
	}
	if stored := v.Credential(c.Credential); stored != nil {
		return stored.Identity
	}
	return access.Identity{Name: c.Name} // revoked during the request
}
