package api

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"time"

	"shoal/api/stackspec"
	"shoal/internal/id"
	"shoal/manager/allocator"
	"shoal/raftstore/state"
)

func (a *API) deployStack(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	if err := checkStackName(name); err != nil {
		return err
	}
	var d stackspec.Deploy
	body, err := readJSON(w, r, &d)
	if err != nil {
		return err
	}
	if d.Timeout < 0 {
		return invalid("invalid Timeout: %s: must be a positive duration, or 0 for no limit", d.Timeout)
	}
	if err := checkStack(name, &d.Spec); err != nil {
		return err
	}
	hosts := a.hostNetworksFor(r.Context(), &d.Spec)
	return a.writeStack(w, r, body, d.Plan, func(v *state.View) (*stackPlan, error) {
		return planDeploy(v, name, &d, hosts, time.Now(), id.New)
	})
}

func (a *API) rollBackStack(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	var to uint64
	if text := r.URL.Query().Get("to"); text != "" {
		var err error
		if to, err = strconv.ParseUint(text, 10, 64); err != nil || to == 0 {
			return invalid(`invalid to: %q: must be a revision number from "shoal stack history %s"`, text, name)
		}
	}
	plan, err := boolParam(r, "plan")
	if err != nil {
		return err
	}
	hosts := a.config.HostNetworks(r.Context())
	return a.writeStack(w, r, nil, plan, func(v *state.View) (*stackPlan, error) {
		return planStackRollback(v, name, to, hosts, time.Now(), id.New)
	})
}

// writeStack carries a plan out, or only tells it.
func (a *API) writeStack(w http.ResponseWriter, r *http.Request, body []byte, only bool, plan func(*state.View) (*stackPlan, error)) error {
	if only {
		v, err := a.config.Linearizable(r.Context())
		if err != nil {
			return err
		}
		p, err := plan(v)
		if err != nil {
			return err
		}
		p.preview()
		return writeJSON(w, &p.out)
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		p, err := plan(v)
		if err != nil {
			return nil, outcome{}, err
		}
		answer, err := encode(&p.out)
		return p.changes, outcome{http.StatusOK, answer}, err
	})
}

// planDeploy makes a stack what d says, and has the deploy followed.
func planDeploy(v *state.View, name string, d *stackspec.Deploy, hosts []allocator.HostNetwork, now time.Time, newID func() string) (*stackPlan, error) {
	p := &stackPlan{stack: name, spec: d.Spec, now: now.Round(0).UTC(), newID: newID, hosts: hosts, prune: d.Prune}
	next := &state.Stack{Name: name, Phase: stackspec.Deploying, Atomic: d.Atomic}
	if d.Timeout > 0 {
		next.Deadline = p.now.Add(d.Timeout)
	}
	return p.deploy(v, next)
}

// deploy plans the services and what they need, and records that as the stack's
// next revision.
func (p *stackPlan) deploy(v *state.View, next *state.Stack) (*stackPlan, error) {
	old := v.Stack(p.stack)
	before := current(v, p.stack)
	if err := p.run(v); err != nil {
		return nil, err
	}
	p.out.Warnings = slices.Compact(slices.Sorted(slices.Values(p.out.Warnings)))
	if old != nil && !old.Going() && !p.out.Changed {
		p.followAgain(v, old, next)
		return p, nil
	}
	p.out.Changed = true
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
		p.changes = append(p.changes, state.Put(before))
	}
	made := current(p.view(), p.stack)
	made.Number = last + 1
	if p.back != nil {
		// Networks that came later are no part of it: they go when nobody is on them.
		made.RollbackTo, made.Spec.Networks = p.back.Number, p.spec.Networks
	}
	next.Revision, next.Since, next.Fallback = made.Number, p.now, fallback(v, old, last)
	p.changes = append(p.changes, state.Put(next), state.Put(made))
	for len(kept) >= keepStackRevisions {
		if kept[0] != next.Fallback {
			p.changes = append(p.changes, state.Delete(state.KindStackRevision, state.RevisionKey(p.stack, kept[0])))
		}
		kept = kept[1:]
	}
	p.out.Revision = made.Number
	return p, nil
}

// followAgain has a stack that is what it should be followed once more if it was
// not well when that was last looked at: whoever deploys it wants to know.
func (p *stackPlan) followAgain(v *state.View, old, next *state.Stack) {
	p.out.Revision = old.Revision
	if old.Phase == stackspec.Deployed || old.Phase == stackspec.Deploying {
		return
	}
	next.Revision, next.Since, next.Fallback = old.Revision, p.now, fallback(v, old, 0)
	next.Atomic = next.Atomic && next.Fallback != old.Revision // else there is nothing to go back to
	p.changes = append(p.changes, state.Put(next))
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

// planStackRollback brings a revision of a stack back, 0: the one before the
// last.
func planStackRollback(v *state.View, name string, to uint64, hosts []allocator.HostNetwork, now time.Time, newID func() string) (*stackPlan, error) {
	s := v.Stack(name)
	if s == nil {
		if len(current(v, name).Spec.Services) > 0 {
			return nil, rpcPrecondition(`stack %s has no revisions: history starts with the first "shoal stack deploy"`, name)
		}
		return nil, notFound("stack", name)
	}
	if to == 0 {
		if to = before(v, s); to == 0 {
			return nil, plainError{rpcPrecondition("stack %s has no previous revision", name)}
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
	return p.changes, nil
}

// restoreStack gives a stack what it had in a revision of services, networks,
// secrets and configs, and takes what came later.
func restoreStack(v *state.View, name string, to uint64, why string, hosts []allocator.HostNetwork, now time.Time, newID func() string) (*stackPlan, error) {
	r := v.StackRevision(name, to)
	if r == nil {
		return nil, notFound("revision "+strconv.FormatUint(to, 10)+" of stack", name)
	}
	p := &stackPlan{stack: name, spec: r.Spec, now: now.Round(0).UTC(), newID: newID, hosts: hosts, prune: true, back: r, why: why}
	p.spec.Secrets, p.spec.Configs = slices.Clone(r.Spec.Secrets), slices.Clone(r.Spec.Configs)
	var f faults
	data := func(k valueKind, id, name string) []byte {
		if x := k.get(v, id); x != nil {
			return x.spec.Data
		}
		f.add(string(k), name, rpcPrecondition("the version used by revision %d has been removed: redeploy from the original files", to))
		return nil
	}
	for i, id := range r.Secrets {
		p.spec.Secrets[i].Data = data(secretValue, id, r.Spec.Secrets[i].Name)
	}
	for i, id := range r.Configs {
		p.spec.Configs[i].Data = data(configValue, id, r.Spec.Configs[i].Name)
	}
	if err := f.err(); err != nil {
		return nil, err
	}
	return p.deploy(v, &state.Stack{Name: name, Phase: stackspec.RollingBack, Message: why})
}
