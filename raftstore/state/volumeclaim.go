package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

// KindVolumeClaim is the kind of VolumeClaim.
const KindVolumeClaim Kind = "volumeclaim"

// VolumeClaim is a request for storage. Its volumes have its name and are Claimed.
type VolumeClaim struct {
	ID string
	swarm.Meta
	Spec volumespec.Claim // with Class, Access and Per filled in
	// Declared has only the protections that the files of its stack have set, with their values in those files.
	// It is nil if no deploy has recorded them.
	Declared *volumespec.Claim `json:",omitempty"`
}

// Kind implements Object.
func (*VolumeClaim) Kind() Kind { return KindVolumeClaim }

// Key implements Object.
func (c *VolumeClaim) Key() string { return c.Spec.Name }

func (c *VolumeClaim) meta() *swarm.Meta { return &c.Meta }

func volumeClaimKind() kindSpec[*VolumeClaim] {
	return kindSpec[*VolumeClaim]{lowDisk: refuseCreate}
}

// VolumeClaim returns the claim with this name, or nil.
func (v *View) VolumeClaim(name string) *VolumeClaim { return tableGet(v.tables.volumeClaims, name) }

// VolumeClaims yields all claims by name.
func (v *View) VolumeClaims() iter.Seq[*VolumeClaim] { return tablePrefix(v.tables.volumeClaims, "") }

// ClaimOf returns the claim that a volume is bound to, or nil.
func (v *View) ClaimOf(p *PersistentVolume) *VolumeClaim {
	if !p.Claimed || !p.Live() {
		return nil
	}
	return v.VolumeClaim(p.Name)
}

// VolumesOfClaim returns the live volumes that are bound to a claim.
func (v *View) VolumesOfClaim(name string) (bound []*PersistentVolume) {
	for p := range v.VolumesNamed(name) {
		if p.Claimed && p.Live() {
			bound = append(bound, p)
		}
	}
	return bound
}
