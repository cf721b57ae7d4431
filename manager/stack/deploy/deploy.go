// Package deploy plans the deployment, rollback and removal of a stack, each as one
// atomic change. The stack controller then follows it until it converges.
package deploy

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/allocator"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// PlanDeploy makes a stack what d says, and has the deploy followed.
func PlanDeploy(v *state.View, name string, d *stackspec.Deploy, hosts []allocator.HostNetwork, now time.Time, newID func() string) (*StackPlan, error) {
	p := &StackPlan{stack: name, spec: d.Spec, now: now.Round(0).UTC(), newID: newID, hosts: hosts, prune: d.Prune, reset: d.ResetReplicas}
	p.ranBefore = d.Rollback
	next := &state.Stack{Name: name, Phase: stackspec.Deploying, Atomic: d.Atomic}
	if d.Timeout > 0 {
		next.Deadline = p.now.Add(d.Timeout)
	}
	return p.deploy(v, next)
}

// deploy plans the services and what they need, and records that as the stack's
// next revision.
func (p *StackPlan) deploy(v *state.View, next *state.Stack) (*StackPlan, error) {
	old := v.Stack(p.stack)
	before := current(v, p.stack)
	if err := p.run(v); err != nil {
		return nil, err
	}
	p.Out.Warnings = slices.Compact(slices.Sorted(slices.Values(p.Out.Warnings)))
	if old != nil && !old.Going() && !p.Out.Changed {
		p.followAgain(v, old, next)
		return p, nil
	}
	p.Out.Changed = true
	last := uint64(0)
	var kept []uint64
	for r := range v.StackRevisions(p.stack) {
		last, kept = r.Number, append(kept, r.Number)
	}
	if old == nil && len(before.Spec.Services) > 0 {
		// What other clients have made can be brought back, too.
		last++
		before.Number, before.Outcome = last, stackspec.Deployed
		kept = append(kept, last)
		p.Changes = append(p.Changes, state.Put(before))
	}
	made := current(p.view(), p.stack)
	made.Number = last + 1
	if p.back != nil {
		// Networks that came later are no part of it: they go when nobody is on them.
		made.RollbackTo, made.Spec.Networks = p.back.Number, p.spec.Networks
	}
	next.Revision, next.Since, next.Fallback = made.Number, p.now, fallback(v, old, last)
	p.Changes = append(p.Changes, state.Put(next), state.Put(made))
	for len(kept) >= keepStackRevisions {
		if kept[0] != next.Fallback {
			p.Changes = append(p.Changes, state.Delete(state.KindStackRevision, state.RevisionKey(p.stack, kept[0])))
		}
		kept = kept[1:]
	}
	p.Out.Revision = made.Number
	return p, nil
}

// followAgain has a stack that is what it should be followed once more if it was
// not well when that was last looked at: whoever deploys it wants to know.
func (p *StackPlan) followAgain(v *state.View, old, next *state.Stack) {
	p.Out.Revision = old.Revision
	if old.Phase == stackspec.Deployed || old.Phase == stackspec.Deploying {
		return
	}
	next.Revision, next.Since, next.Fallback = old.Revision, p.now, fallback(v, old, 0)
	next.Atomic = next.Atomic && next.Fallback != old.Revision // else there is nothing to go back to
	p.Changes = append(p.Changes, state.Put(next))
}

// fallback is the revision that a stack goes back to if its next one fails: the
// newest that has worked, else the last. 0: there is none, or it is being removed.
func fallback(v *state.View, old *state.Stack, last uint64) uint64 {
	if old == nil {
		return last
	}
	if old.Going() {
		return 0
	}
	found := old.Revision
	for r := range v.StackRevisions(old.Name) {
		if r.Outcome == stackspec.Deployed {
			found = r.Number
		}
	}
	return found
}

// PlanStackRollback brings a revision of a stack back, 0: the one before the
// last.
func PlanStackRollback(v *state.View, name string, to uint64, hosts []allocator.HostNetwork, now time.Time, newID func() string) (*StackPlan, error) {
	s := v.Stack(name)
	if s == nil {
		if len(current(v, name).Spec.Services) > 0 {
			return nil, apierr.RPCPrecondition(`stack %s has no revisions: history starts with the first "shoal stack deploy"`, name)
		}
		return nil, apierr.NotFound("stack", name)
	}
	if to == 0 {
		if to = before(v, s); to == 0 {
			return nil, apierr.Precondition("stack %s has no previous revision", name)
		}
	}
	return restoreStack(v, name, to, "manually requested rollback to revision "+strconv.FormatUint(to, 10)+" of the stack", hosts, now, newID)
}

// before is the revision that a rollback goes to: the newest that has worked
// before what the stack is now, else the one before; 0: none.
func before(v *state.View, s *state.Stack) (found uint64) {
	now := s.Revision
	if r := v.StackRevision(s.Name, now); r != nil {
		now = cmp.Or(r.RollbackTo, now)
	}
	worked := false
	for r := range v.StackRevisions(s.Name) {
		if r.Number < now && (r.Outcome == stackspec.Deployed || !worked) {
			found, worked = r.Number, r.Outcome == stackspec.Deployed
		}
	}
	return found
}

// RestoreStack returns the changes that bring revision to of a stack back as its
// next one. why is told with it. Plans call it.
func RestoreStack(v *state.View, name string, to uint64, why string, now time.Time) ([]state.Change, error) {
	p, err := restoreStack(v, name, to, why, nil, now, id.New)
	if err != nil {
		return nil, err
	}
	return p.Changes, nil
}

// restoreStack gives a stack what it had in a revision of services, networks,
// secrets and configs, and takes what came later.
func restoreStack(v *state.View, name string, to uint64, why string, hosts []allocator.HostNetwork, now time.Time, newID func() string) (*StackPlan, error) {
	r := v.StackRevision(name, to)
	if r == nil {
		return nil, apierr.NotFound("revision "+strconv.FormatUint(to, 10)+" of stack", name)
	}
	p := &StackPlan{stack: name, spec: r.Spec, now: now.Round(0).UTC(), newID: newID, hosts: hosts, prune: true, back: r, why: why}
	p.spec.Secrets, p.spec.Configs = slices.Clone(r.Spec.Secrets), slices.Clone(r.Spec.Configs)
	p.ranBefore = r.Outcome == stackspec.Deployed
	var f apierr.List
	data := func(k query.ValueKind, id, name string) []byte {
		if x := k.Get(v, id); x != nil {
			return x.Spec.Data
		}
		f.Add(string(k), name, apierr.RPCPrecondition("the version used by revision %d has been removed: redeploy from the original files", to))
		return nil
	}
	for i, id := range r.Secrets {
		p.spec.Secrets[i].Data = data(query.SecretValue, id, r.Spec.Secrets[i].Name)
	}
	for i, id := range r.Configs {
		p.spec.Configs[i].Data = data(query.ConfigValue, id, r.Spec.Configs[i].Name)
	}
	if err := f.Err(); err != nil {
		return nil, err
	}
	return p.deploy(v, &state.Stack{Name: name, Phase: stackspec.RollingBack, Message: why})
}

// PlanStackRemoval marks a stack for removal by the stack controller.
func PlanStackRemoval(v *state.View, name string, now time.Time) ([]state.Change, error) {
	if s := v.Stack(name); s != nil && s.Phase == stackspec.Removing {
		return nil, nil
	}
	if query.PresentStack(v, name, time.Time{}) == nil {
		return nil, apierr.NotFound("stack", name)
	}
	return []state.Change{state.Put(&state.Stack{Name: name, Phase: stackspec.Removing, Since: now.UTC()})}, nil
}
