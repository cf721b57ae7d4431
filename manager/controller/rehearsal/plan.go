package rehearsal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/access"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/internal/text/plain"
	"shoal/manager/controller/clone"
	"shoal/manager/controller/release"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/plan/quota"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

const (
	// maxKept is the number of ended rehearsals that a stack keeps, and maxActive that of the others.
	maxKept   = 10
	maxActive = 3
	// maxMessageBytes limits the stored reason.
	maxMessageBytes = 2000
)

// IsDue reports whether a deploy with this plan is rehearsed first. One that nobody watches needs less reason.
func IsDue(v *state.View, d *stackspec.Deploy, p *deploy.StackPlan, isUnattended bool) bool {
	stack := p.Out.Stack
	runs := len(slices.Collect(v.ServicesOfStack(stack))) > 0
	switch {
	case !runs || !p.Out.Changed:
		return false
	case d.Rehearse != nil:
		return *d.Rehearse
	case !p.StartsTasks() || !d.Spec.Rehearse || d.Plan || v.Clone(stack) != nil:
		return false
	}
	return isUnattended || p.MayConvertData()
}

// Request is a deploy whose plan has been accepted.
type Request struct {
	Stack, Author string
	Deploy        *stackspec.Deploy
	Rights        *access.Rights // nil: unrestricted
}

// PlanStart stores a rehearsal, and returns its ID. A request that is repeated joins its first one.
func PlanStart(v *state.View, r Request, now time.Time) (rehearsalID string, changes []state.Change, _ error) {
	if !v.HasLevel(state.CloneLevel) {
		return "", nil, apierr.Precondition(`deploys can be rehearsed once the upgrade is finalized: run "shoal cluster finalize"`)
	}
	var ended []*state.Rehearsal
	active := 0
	for other := range v.Rehearsals(r.Stack) {
		switch {
		case !other.IsActive():
			ended = append(ended, other)
		case other.Status.Result == "" && other.Status.Author == r.Author && state.SameJSON(other.Request, r.Deploy):
			return other.Status.ID, nil, nil
		default:
			active++
		}
	}
	if active >= maxActive {
		return "", nil, apierr.Conflict(`stack %s has %d rehearsals in progress: wait for them; see "shoal history %[1]s"`, r.Stack, active)
	}
	slices.SortFunc(ended, func(a, b *state.Rehearsal) int { return b.Status.StartedAt.Compare(a.Status.StartedAt) })
	for _, old := range ended[min(len(ended), maxKept-1):] {
		changes = append(changes, state.Delete(state.KindRehearsal, old.Key()))
	}
	rehearsalID = id.New()
	status := stackspec.Rehearsal{
		ID: rehearsalID, Stack: r.Stack, Author: r.Author, Commit: r.Deploy.Commit, StartedAt: now.Round(0).UTC(),
	}
	status.Clone = clone.TemporaryName(v, r.Stack, "rehearsal", rehearsalID, r.Deploy.Spec)
	record := &state.Rehearsal{Status: status, Request: r.Deploy, Rights: r.Rights, IsDryRun: r.Deploy.Plan, BaseRevision: query.Deref(v.Stack(r.Stack)).Revision}
	return rehearsalID, append(changes, state.Put(record)), nil
}

// PlanCancel ends a rehearsal without its deploy.
func PlanCancel(v *state.View, stack, rehearsalID string) ([]state.Change, error) {
	r := v.Rehearsal(stack, rehearsalID)
	switch {
	case r == nil:
		return nil, apierr.NotFound("rehearsal", rehearsalID)
	case r.Status.Revision != 0:
		return nil, apierr.Conflict(`the rehearsal has passed, and revision %d is deployed: undo it with "shoal rollback %s"`, r.Status.Revision, stack)
	}
	return cancel(r, "a user has cancelled it"), nil
}

// PlanRestore cancels the rehearsals of a restored state, whose stacks may have been deployed since.
func PlanRestore(v *state.View) (changes []state.Change) {
	for r := range v.Rehearsals("") {
		changes = append(changes, cancel(r, "the cluster was restored")...)
	}
	return changes
}

func cancel(r *state.Rehearsal, reason string) []state.Change {
	mayDeploy := r.Status.Result == "" || r.Status.Result == stackspec.RehearsalPassed
	if !r.IsActive() || !mayDeploy {
		return nil
	}
	next := *r
	next.Status.Result = stackspec.RehearsalCancelled
	next.Status.Message = reason
	next.Status.Activity = "Removing the clone"
	return []state.Change{state.Put(&next)}
}

// planEnd deploys the request of a rehearsal that has passed, unless that is a dry run.
func planEnd(v *state.View, r *state.Rehearsal, volumes clone.VolumePlanner, now time.Time) []state.Change {
	ended := &state.Rehearsal{Status: r.Status, BaseRevision: r.BaseRevision, IsDryRun: r.IsDryRun}
	ended.Status.EndedAt = now
	ended.Status.Activity = ""
	if r.Status.Result != stackspec.RehearsalPassed || r.IsDryRun {
		return []state.Change{state.Put(ended)}
	}
	p, err := planDeploy(v, r, volumes, now)
	if err != nil {
		ended.Status.Result = stackspec.RehearsalFailed
		ended.Status.Message = plain.Line("the test has passed, but the deploy was refused: "+err.Error(), maxMessageBytes)
		return []state.Change{state.Put(ended)}
	}
	ended.Status.Revision = p.Out.Revision
	return append(p.Changes, state.Put(ended))
}

// planDeploy applies the rules of a request again, because the state has changed since.
func planDeploy(v *state.View, r *state.Rehearsal, volumes clone.VolumePlanner, now time.Time) (*deploy.StackPlan, error) {
	name := r.Status.Stack
	stack := query.Deref(v.Stack(name))
	switch {
	case stack.Going() || !v.HasStack(name):
		return nil, fmt.Errorf("stack %s was removed meanwhile", name)
	case stack.Revision != r.BaseRevision:
		return nil, fmt.Errorf(`stack %s got revision %d meanwhile: see "shoal stack history %[1]s", and deploy again if your files are newer`, name, stack.Revision)
	}
	p, err := deploy.PlanDeploy(v, name, r.Request, nil, now, id.New)
	if err := cmp.Or(release.CheckIdle(v, name), err); err != nil {
		return nil, err
	}
	p.Attribute(r.Status.Author, strings.ToValidUTF8(r.Request.Message, "\uFFFD"))
	return p, cmp.Or(rbac.Admit(v, r.Rights, p.Changes), quota.Admit(v, p.Changes), volumes(v, id.New(), now).CheckChanges(p.Changes))
}
