package control

import (
	"cmp"
	"fmt"
	"time"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// expiredRetention is how long an expired credential is still listed.
const expiredRetention = 30 * 24 * time.Hour

// PlanCredential stores c. It removes an expired credential of the same name, and those
// that expired long ago.
func PlanCredential(v *state.View, c *state.Credential, now time.Time) (changes []state.Change, err error) {
	kept := 0
	for old := range v.Credentials() {
		sameName := old.Identity.Name == c.Identity.Name
		switch {
		case sameName && old.Identity.Expired(now), old.Identity.Expired(now.Add(-expiredRetention)):
			changes = append(changes, state.Delete(state.KindCredential, old.ID))
		case sameName:
			return nil, apierr.Conflict(`%s %s already exists: choose another name, or revoke it with "shoal token rm %[2]s"`, old.Type(), c.Identity.Name)
		default:
			kept++
		}
	}
	if kept >= access.MaxCredentials {
		return nil, apierr.Precondition(`the limit of %d tokens and certificates is reached: revoke some with "shoal token rm"`, access.MaxCredentials)
	}
	return append(changes, state.Put(c)), nil
}

// PlanCredentialRemoval revokes a credential by name or ID.
func PlanCredentialRemoval(v *state.View, ref string) ([]state.Change, error) {
	c := cmp.Or(v.Credential(ref), v.CredentialByName(ref))
	if c == nil {
		return nil, apierr.NotFound("token", ref)
	}
	return []state.Change{state.Delete(state.KindCredential, c.ID)}, nil
}

// UnlistedCertificate is a client certificate with full control that an earlier release has issued without a credential.
type UnlistedCertificate struct {
	Digest    string    `json:"digest"`
	Name      string    `json:"name"`
	ExpiresAt time.Time `json:"expiresAt"`
}

// PlanCertificateListing stores the credential of a certificate, whose ID is the digest. It does so only once,
// so that removing the credential revokes the certificate.
func PlanCertificateListing(v *state.View, cert UnlistedCertificate, now time.Time) ([]state.Change, error) {
	if v.UsedIDToken(cert.Digest) != nil {
		return nil, nil
	}
	c := &state.Credential{
		ID: cert.Digest, CreatedBy: "its first use", Origin: access.Origin{Owner: cert.Name},
		Identity: access.Identity{Name: cert.Name, Role: access.Admin, ExpiresAt: cert.ExpiresAt},
	}
	if v.CredentialByName(cert.Name) != nil {
		c.Identity.Name = fmt.Sprintf("%.55s-%.8s", cert.Name, cert.Digest)
	}
	changes, err := PlanCredential(v, c, now)
	if err != nil {
		return nil, err
	}
	return append(changes, state.Put(&state.UsedIDToken{Digest: cert.Digest, ExpiresAt: cert.ExpiresAt})), nil
}
