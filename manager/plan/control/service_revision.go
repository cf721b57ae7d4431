package control

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Proposal is what a service is to become.
type Proposal struct {
	state.Service
	Now  time.Time
	back uint64 // the revision that it goes back to; 0: none
	// Number is that of the stack's revision that the proposal is part of; 0: none.
	Number uint64
	// Known is the spec whose versions of secrets and configs stay as they are:
	// that of the service; of a rollback, the one that it goes back to.
	Known *swarm.ServiceSpec
	Run   *runspec.Spec
	// Avoid are the static addresses of other services in the same deploy.
	Avoid []netip.Addr
	// Restored means that a rollback returns to a spec that was admitted before.
	Restored bool
	// Rolling replaces the tasks without a canary or blue-green update, as every rollback does.
	Rolling bool
	// Automatic marks the rollback after a failure. It skips the routes that it cannot restore.
	Automatic bool
	// InStack leaves CheckAuthServices, CheckStorageService and DataCheck to the caller, who may write those services later.
	InStack bool
	// keepsSkipped lets routes stay skipped, so that they block neither scaling nor a new secret.
	keepsSkipped bool
}

// toPrevious makes it a rollback to the spec before the service's own.
func (p *Proposal) toPrevious(v *state.View, ref, why string) error {
	if p.PreviousSpec == nil {
		return apierr.RPCPrecondition("service %s does not have a previous spec", ref)
	}
	p.restore(v, v.PreviousRevision(&p.Service), why)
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
	p.restore(v, r, "manually requested rollback to revision "+strconv.FormatUint(number, 10))
	return nil
}

func (p *Proposal) restore(v *state.View, r *state.Revision, why string) {
	old := v.Service(p.ID)
	p.Run = r.Run
	p.keepsSkipped = true
	p.To(v.RestoredSpec(old, r), r.RegistryAuth, r.Number, why)
	p.Restored = state.SameJSON(p.Settings(), old.Settings()) // a rollback request can also change settings
	if r.Routing != nil && state.SameJSON(p.Routing(), old.Routing()) {
		p.RestoreRouting(r.Routing)
	}
	v.KeepReplicas(&p.Service, old)
}

// To makes the proposal a rollback to the given revision.
func (p *Proposal) To(spec swarm.ServiceSpec, auth string, number uint64, why string) {
	p.Spec, p.RegistryAuth, p.back, p.Known = spec, auth, number, &spec
	p.Restored, p.Rolling = true, true
	p.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStateRollbackStarted, StartedAt: &p.Now, Message: why}
	p.UpdateFailedTask = ""
}

// revise makes the proposal the next revision of the service that old is.
func (p *Proposal) revise(v *state.View, old *state.Service) []state.Change {
	s, run := new(p.Service), p.Run // a copy, because the store must not retain an admission's view
	s.RouteGeneration = routeGeneration(old, s.ActiveRoutes)
	same := identical(old, s) && state.SameJSON(v.RunOf(old), run) && v.Revision(s.ID, s.Revision) != nil
	same = same && !p.revisesRoutes(v, old)
	hasOtherRoutes := !state.SameJSON(s.ActiveRoutes, old.ActiveRoutes)
	if same && (!state.SameJSON(s.Settings(), old.Settings()) || hasOtherRoutes) {
		kept := *s // settings alone are no update: what is under way, or can be rolled back, stays so
		kept.Service = old.Service
		if query.UpdateFailed(old) != "" && old.PreviousSpec == nil { // an automatic rollback would count as the result of this change
			kept.UpdateStatus = s.UpdateStatus
		}
		if hasOtherRoutes && v.VerdictOf(old).Is(api.VerdictFailed) { // they may be the correction
			kept.UpdateStatus = s.UpdateStatus
			kept.Trial = retriedTrial(v, old, p.Now)
		}
		return []state.Change{state.Put(&kept)}
	}
	if query.Deref(old.UpdateStatus).State == swarm.UpdateStateCompleted {
		s.CompletedRevision = old.Revision
	}
	previous := old.Spec
	s.PreviousSpec, s.PreviousRevision, s.UpdateResumed = &previous, old.Revision, time.Time{}
	var revision []state.Change
	if !same {
		revision = append(revision, state.Put(p.nextRevision(v, s)))
	}
	revision = append(revision, recordRoutes(v, old, s, run)...)
	p.updateRollout(v, old, s)
	p.updateTrial(v, old, s)
	return append([]state.Change{state.Put(s)}, revision...)
}

// nextRevision is View.Revise. The rollback of a release names no revision, so it gets the defaults of the last one with its spec.
func (p *Proposal) nextRevision(v *state.View, s *state.Service) *state.Revision {
	next := v.Revise(s, p.Run, p.back)
	s.Revision = max(s.Revision, p.Number)
	next.Number = s.Revision
	if !p.Rolling || p.back != 0 {
		return next
	}
	for r := range v.Revisions(s.ID) {
		if r.SameVersion(&s.Spec, p.Run) {
			next.Defaults = r.Defaults
		}
	}
	return next
}

// revisesRoutes reports whether other routes make a revision, which a rollback can undo. During an
// update they become part of that, so that its failure still returns to the version before it.
func (p *Proposal) revisesRoutes(v *state.View, old *state.Service) bool {
	if state.SameJSON(p.Routing(), old.Routing()) {
		return false
	}
	isUpdating := underway(v, old) == nil
	return !isUpdating
}

// routeGeneration returns the RouteGeneration of a service whose routes become active.
func routeGeneration(old *state.Service, active []ingress.Route) uint64 {
	hasNewPort := func(r ingress.Route) bool {
		return r.Port != 0 && !slices.ContainsFunc(old.ActiveRoutes, func(o ingress.Route) bool { return o.Port == r.Port })
	}
	if slices.ContainsFunc(active, hasNewPort) {
		return old.RouteGeneration + 1
	}
	return old.RouteGeneration
}

// recordRoutes keeps the routes of old in its revision, and for its outdated tasks in next, a copy.
func recordRoutes(v *state.View, old, next *state.Service, run *runspec.Spec) []state.Change {
	stored := v.Revision(old.ID, old.Revision)
	if stored == nil {
		return nil
	}
	if stored.DifferenceTo(&next.Spec, run) == state.Differs {
		next.PreviousRoutes = old.ActiveRoutes
	}
	recorded := *stored
	recorded.Routing = old.Routing()
	return []state.Change{state.Put(&recorded)}
}

func identical(a, b *state.Service) bool {
	x, errA := json.Marshal(&a.Spec)
	y, errB := json.Marshal(&b.Spec)
	return errA == nil && errB == nil && a.RegistryAuth == b.RegistryAuth && bytes.Equal(x, y)
}
