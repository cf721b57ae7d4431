package state

import (
	"iter"
	"strconv"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/quotaspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
)

// KindRevision is the kind of Revision.
const KindRevision Kind = "revision"

// Revision is one accepted spec of a service. Tasks point at it instead of
// carrying it.
type Revision struct {
	swarm.Meta
	ServiceID    string
	Number       uint64
	Spec         swarm.ServiceSpec
	RegistryAuth string `json:",omitempty"` // secret
	// RollbackTo is the revision whose spec this one brings back; 0: none.
	RollbackTo uint64 `json:",omitempty"`
	// Run is what Spec cannot say of the containers; nil: nothing.
	Run *runspec.Spec `json:",omitempty"`
	// Routing is recorded when the next revision follows. If it is nil, a rollback keeps Service.Routes.
	Routing *RevisionRouting `json:",omitempty"`
	// Defaults come from quotas. They are outside Spec, so that they replace no task. See Effective.
	Defaults quotaspec.Defaults `json:",omitzero"`
}

// RevisionRouting is the last value of Service.Routes and Service.RouteOptions under a revision. Its labels have the other routes.
type RevisionRouting struct {
	Routes  []ingress.Route         `json:",omitempty"`
	Options []ingress.SharedOptions `json:",omitempty"`
}

// RestoredSpec returns the spec with which s rolls back to r.
func (v *View) RestoredSpec(s *Service, r *Revision) swarm.ServiceSpec {
	return stackspec.RestoreFiles(stackspec.Service{ServiceSpec: r.Spec, Run: r.Run}, stackspec.Service{ServiceSpec: s.Spec, Run: v.RunOf(s)})
}

// Kind implements Object.
func (*Revision) Kind() Kind { return KindRevision }

// Key implements Object.
func (r *Revision) Key() string { return RevisionKey(r.ServiceID, r.Number) }

func (r *Revision) meta() *swarm.Meta { return &r.Meta }

// Positions of the indexes in the table.
const (
	revisionByValue = 0 // of revisions
)

func revisionKind() kindSpec[*Revision] {
	return kindSpec[*Revision]{
		lowDisk: allowCreate,
		indexes: []index[*Revision]{
			newMultiIndex(func(r *Revision, yield func(string)) { valueKeys(&r.Spec, yield) }),
		},
	}
}

// RevisionKey is the key of a service's revision number n. Keys of one service
// sort by number.
func RevisionKey(serviceID string, n uint64) string {
	const padding = "000000000000"
	digits := strconv.FormatUint(n, 10)
	return serviceID + "/" + padding[min(len(digits), len(padding)):] + digits
}

// Revision returns revision n of a service, or nil.
func (v *View) Revision(serviceID string, n uint64) *Revision {
	return tableGet(v.tables.revisions, RevisionKey(serviceID, n))
}

// Revisions yields the stored revisions of a service, oldest first.
func (v *View) Revisions(serviceID string) iter.Seq[*Revision] {
	return tablePrefix(v.tables.revisions, serviceID+"/")
}

// AllRevisions yields the revisions of all services.
func (v *View) AllRevisions() iter.Seq[*Revision] {
	return tablePrefix(v.tables.revisions, "")
}

// RunOf is what the service's spec cannot say of its containers; nil: nothing.
// Like the credentials, it is part of the revision.
func (v *View) RunOf(s *Service) *runspec.Spec { return v.runAt(s.ID, s.Revision) }

// PreviousRunOf is RunOf for the service's previous spec.
func (v *View) PreviousRunOf(s *Service) *runspec.Spec { return v.runAt(s.ID, s.PreviousRevision) }

func (v *View) runAt(serviceID string, number uint64) *runspec.Spec {
	if r := v.Revision(serviceID, number); r != nil {
		return r.Run
	}
	return nil
}

// RevisionsUsing yields the stored revisions that name the secret or config
// with this id.
func (v *View) RevisionsUsing(valueID string) iter.Seq[*Revision] {
	return indexEqual(v.tables.revisions.indexes[revisionByValue], valueID)
}
