package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/authz"
	"shoal/manager/controller/clone"
	"shoal/manager/controller/gitsource"
	"shoal/manager/controller/rehearsal"
	"shoal/manager/plan/audit"
	"shoal/manager/plan/confine"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

func (a *API) addCloneRoutes(add func(method, pattern string, h handler)) {
	add("POST", "/shoal/v1/stacks/{name}/clone", withBody(a.cloneStack))
	add("POST", "/shoal/v1/stacks/{name}/open", a.openClone)
	add("GET", "/shoal/v1/stacks/{name}/rehearsals", reader(a, listRehearsals))
	add("DELETE", "/shoal/v1/stacks/{name}/rehearsals/{id}", a.cancelRehearsal)
}

func (a *API) cloneStack(w http.ResponseWriter, r *http.Request, in stackspec.CloneRequest, body []byte) error {
	request := clone.Request{CloneRequest: in, Name: r.PathValue("name"), Author: audit.Author(r)}
	if err := a.checkClone(r.Context(), &request); err != nil {
		return err
	}
	plan := func(v *state.View) (*clone.Plan, error) {
		if err := checkClonable(v, r, in.Source); err != nil {
			return nil, err
		}
		p, err := clone.PlanRequest(v, request, a.config.VolumeOperations.Planner, time.Now())
		if err != nil {
			return nil, err
		}
		if in.Deploy != nil { // it is from the stored files, which nobody may have seen
			files := confine.Inputs(&state.Clone{Stack: request.Name, Source: in.Source}, in.Deploy.Inputs)
			err = rbac.Admit(v, query.Deref(files).Rights, slices.Concat(p.Changes, p.Deploys))
		}
		return p, cmp.Or(Admit(v, authz.CallerOf(r.Context()).Rights, p.Eventual), err)
	}
	if in.Plan {
		v, err := a.config.Linearizable(r.Context())
		if err != nil {
			return err
		}
		p, err := plan(v.Whole())
		if err != nil {
			return err
		}
		return writeJSON(w, p.Out)
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		p, err := plan(v.Whole())
		if err != nil {
			return nil, outcome{}, err
		}
		response, err := encode(p.Out)
		return p.Changes, outcome{http.StatusOK, response}, err
	})
}

// checkClone has the checks that precede the plan, and completes the request's deploy.
func (a *API) checkClone(ctx context.Context, request *clone.Request) error {
	if err := cmp.Or(validate.CheckStackName(request.Source), validate.CheckStackName(request.Name)); err != nil {
		return err
	}
	if rights := authz.CallerOf(ctx).Rights; rights != nil {
		if err := rbac.CheckStack(rights.Deploying(), request.Source); err != nil {
			return err
		}
	}
	v := a.config.Store.View()
	if d := request.Deploy; d != nil {
		if d.Inputs == nil {
			return apierr.Invalid("invalid Deploy: it needs Inputs")
		}
		d.Inputs.Rights = query.Deref(deploy.Inputs(v, request.Source)).Rights
		if err := cmp.Or(checkInputs(v, request.Source, d), deploy.CheckStack(request.Source, &d.Spec)); err != nil {
			return err
		}
	}
	a.refreshStackVolumes(ctx, &deploy.Running(v, request.Source).Spec)
	a.hostNetworks(ctx) // the state notes them, so that the networks of the clone avoid their subnets
	if a.config.Usage == nil {
		return nil
	}
	return clone.CheckMemory(ctx, v, a.config.Usage, request.Source, request.Name)
}

// checkClonable refuses to copy the data of services in which the caller could not run a command.
func checkClonable(v *state.View, r *http.Request, source string) error {
	if err := checkReadable(v, r, clone.Services(v, source)); err != nil {
		return fmt.Errorf("a clone would have the data of %w", err)
	}
	return nil
}

func (a *API) openClone(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	isPlan, err := boolParam(r, "plan")
	if err != nil {
		return err
	}
	hosts := a.hostNetworks(r.Context())
	var result stackspec.OpenResult
	plan := func(v *state.View) ([]state.Change, error) {
		if err := query.CheckCloned(v, name); err != nil {
			return nil, err
		}
		p, err := clone.PlanOpen(v, name, hosts, time.Now())
		if err != nil {
			return nil, err
		}
		p.Attribute(audit.Author(r), "outbound network opened")
		result.Plan = p.Out
		result.Variables, result.Secrets = clone.SharedValues(v, v.Clone(name))
		return p.Changes, nil
	}
	if isPlan {
		if err := a.preview(r.Context(), plan); err != nil {
			return err
		}
		return writeJSON(w, result)
	}
	return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := plan(v)
		if err != nil {
			return nil, outcome{}, err
		}
		response, err := encode(result)
		return changes, outcome{http.StatusOK, response}, err
	})
}

// withRehearsal replaces the changes of a deploy's plan with the start of its rehearsal, if it gets one.
func (a *API) withRehearsal(v *state.View, r *http.Request, d *stackspec.Deploy, p *deploy.StackPlan) error {
	caller := authz.CallerOf(r.Context())
	name := p.Out.Stack
	if !rehearsal.IsDue(v, d, p, gitsource.IsCredential(v, name, caller.Credential)) {
		if query.Deref(d.Rehearse) && p.Out.Changed {
			p.Out.Warnings = append(p.Out.Warnings, "there is nothing to rehearse, because the stack is new")
		}
		if d.Plan { // a dry run that only rehearses
			p.Changes = nil
		}
		return nil
	}
	if err := cmp.Or(Admit(v, caller.Rights, p.Changes), a.checkSnapshots(v, p.Changes)); err != nil {
		return err
	}
	var err error
	p.Out.Rehearsal, p.Changes, err = rehearsal.PlanStart(v, rehearsal.Request{Stack: name, Author: audit.Author(r), Deploy: d, Rights: caller.Rights}, time.Now())
	return err
}

// listRehearsals returns the newest first.
func listRehearsals(v *state.View, r *http.Request) ([]stackspec.Rehearsal, error) {
	name := r.PathValue("name")
	if !v.HasStack(name) {
		return nil, apierr.NotFound("stack", name)
	}
	list := []stackspec.Rehearsal{}
	for stored := range v.Rehearsals(name) {
		list = append(list, stored.Status)
	}
	slices.SortFunc(list, func(a, b stackspec.Rehearsal) int { return b.StartedAt.Compare(a.StartedAt) })
	return list, nil
}

func (a *API) cancelRehearsal(w http.ResponseWriter, r *http.Request) error {
	return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := rehearsal.PlanCancel(v, r.PathValue("name"), r.PathValue("id"))
		return changes, outcome{status: http.StatusOK}, err
	})
}
