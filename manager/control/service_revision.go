package control

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/netip"
	"strconv"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// Proposal is what a service is to become.
type Proposal struct {
	state.Service
	Now  time.Time
	back uint64 // the revision that it goes back to; 0: none
	// Known is the spec whose versions of secrets and configs stay as they are:
	// that of the service; of a rollback, the one that it goes back to.
	Known *swarm.ServiceSpec
	Run   *runspec.Spec
	// Avoid are the static addresses of other services in the same deploy.
	Avoid []netip.Addr
}

// toPrevious makes it a rollback to the spec before the service's own.
func (p *Proposal) toPrevious(v *state.View, ref, why string) error {
	if p.PreviousSpec == nil {
		return apierr.RPCPrecondition("service %s does not have a previous spec", ref)
	}
	auth := previousAuth(v, &p.Service)
	p.Run = v.PreviousRunOf(&p.Service)
	p.To(*p.PreviousSpec, auth, p.PreviousRevision, why)
	v.KeepReplicas(&p.Service, v.Service(p.ID))
	return nil
}

// toRevision makes it a rollback to a revision that is kept.
func (p *Proposal) toRevision(v *state.View, number uint64) error {
	if number == p.Revision {
		return apierr.RPCPrecondition("service %s is already at revision %d", p.Spec.Name, number)
	}
	r := v.Revision(p.ID, number)
	if r == nil {
		return errdefs.ErrNotFound.WithMessage(
			"revision " + strconv.FormatUint(number, 10) + " of service " + p.Spec.Name + ` not found; "shoal service history" lists the available revisions`)
	}
	p.Run = r.Run
	p.To(r.Spec, r.RegistryAuth, number, "manually requested rollback to revision "+strconv.FormatUint(number, 10))
	v.KeepReplicas(&p.Service, v.Service(p.ID))
	return nil
}

// To makes the proposal a rollback to the given revision.
func (p *Proposal) To(spec swarm.ServiceSpec, auth string, number uint64, why string) {
	p.Spec, p.RegistryAuth, p.back, p.Known = spec, auth, number, &spec
	p.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStateRollbackStarted, StartedAt: &p.Now, Message: why}
}

// Accept makes the proposal the successor of old. A spec that is the same to the
// letter is the same revision, so that posting it over and over leaves the
// history as it is.
func (p *Proposal) Accept(v *state.View, old *state.Service) ([]state.Change, error) {
	s := p.Service
	if err := ResolveNetworks(v, &s.Spec); err != nil {
		return nil, err
	}
	if err := resolveValues(v, &s.Spec, cmp.Or(p.Known, &old.Spec)); err != nil {
		return nil, err
	}
	if err := CheckVolumes(v, &s.Spec); err != nil {
		return nil, err
	}
	if err := Allocate(v, &s, p.Run, p.Avoid...); err != nil {
		return nil, err
	}
	if err := cmp.Or(CheckJob(v, old, &s), CheckScheduling(v, &s, p.Run)); err != nil && p.back == 0 { // a rollback restores what was accepted before
		return nil, err
	}
	if p.back != 0 {
		s.DropOrdinalSettings(p.Run)
	}
	if query.IsJob(s.Spec.Mode) {
		s.UpdateStatus, s.JobStatus = nil, nextJobStatus(v, old, &s, p.Now)
	}
	return revise(v, old, &s, p.Run, p.back), nil
}

// revise makes the specs of s, run among them, the next revision of the service that old is; back
// is the revision that it brings back, 0: none.
func revise(v *state.View, old, s *state.Service, run *runspec.Spec, back uint64) []state.Change {
	same := identical(old, s) && state.SameJSON(v.RunOf(old), run) && v.Revision(s.ID, s.Revision) != nil
	if same && !state.SameJSON(s.Settings(), old.Settings()) {
		kept := *s // settings alone are no update: what is under way, or can be rolled back, stays so
		kept.Service = old.Service
		return []state.Change{state.Put(&kept)}
	}
	previous := old.Spec
	s.PreviousSpec, s.PreviousRevision, s.UpdateResumed = &previous, old.Revision, time.Time{}
	if same {
		return []state.Change{state.Put(s)}
	}
	s.Revision = nextRevision(v, old)
	revision := &state.Revision{ServiceID: s.ID, Number: s.Revision, Spec: s.Spec, RegistryAuth: s.RegistryAuth, Run: run, RollbackTo: back}
	return []state.Change{state.Put(s), state.Put(revision)}
}

func identical(a, b *state.Service) bool {
	x, errA := json.Marshal(&a.Spec)
	y, errB := json.Marshal(&b.Spec)
	return errA == nil && errB == nil && a.RegistryAuth == b.RegistryAuth && bytes.Equal(x, y)
}

// nextRevision is above all that are stored: an automatic rollback may have
// left the service at an earlier one.
func nextRevision(v *state.View, s *state.Service) uint64 {
	last := s.Revision
	for r := range v.Revisions(s.ID) {
		last = max(last, r.Number)
	}
	return last + 1
}
