package api

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/route"
	"shoal/manager/authz"
	"shoal/manager/plan/explain"
	"shoal/manager/plan/query"
	"shoal/manager/plan/quota"
	"shoal/manager/plan/rbac"
	"shoal/manager/remote/failurelog"
	"shoal/raftstore/state"
)

func (a *API) withinScope(rt route.Route, next handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := a.checkTarget(r, rt); err != nil {
			return err
		}
		return next(w, r)
	}
}

// checkTarget refuses a request for an object that a restricted caller may not change,
// before its plan could reveal anything about that object.
func (a *API) checkTarget(r *http.Request, rt route.Route) error {
	rights := authz.CallerOf(r.Context()).Rights
	if rights == nil {
		return nil
	}
	resource := rt.Resource
	namesStack := slices.Contains([]route.Resource{route.Stacks, route.StackInputs, route.Releases, route.ReleaseValues, route.GitSources}, resource)
	if name := r.PathValue("name"); name != "" && namesStack {
		if !slices.Contains(rt.Roles, route.Viewer) { // a plan or a release's values are not for a stack that is only viewed
			return rbac.CheckStack(rights.Deploying(), name)
		}
		return rbac.CheckStack(*rights, name)
	}
	ref := r.PathValue("id")
	if ref == "" || r.Method == http.MethodGet { // reads use the filtered view anyway
		return nil
	}
	whole := a.config.Store.View()
	target, err := find(rbac.View(whole, rights), resource, r.URL.Path, ref)
	if _, missing := find(whole, resource, r.URL.Path, ref); missing != nil {
		return nil //nolint:nilerr // the plan reports it, unless it recognizes a repeated request
	}
	if target == nil || err != nil {
		return err
	}
	return rbac.CheckOwner(whole, *rights, target)
}

// find returns the object in a request's path, or nil if the route has none.
func find(v *state.View, resource route.Resource, path, ref string) (state.Object, error) {
	switch {
	case resource == route.Services:
		return query.FindService(v, ref)
	case resource == route.Networks:
		return query.FindNetwork(v, ref)
	case resource == route.Secrets, resource == route.Configs:
		kind := query.ValueKind(strings.TrimSuffix(string(resource), "s"))
		value, err := kind.Find(v, ref)
		if err != nil {
			return nil, err
		}
		return kind.Object(value), nil
	case strings.HasPrefix(path, "/shoal/v1/volume-claims/"):
		return query.FindClaim(v, ref)
	case strings.HasPrefix(path, "/shoal/v1/volumes/"):
		return query.FindVolume(v, ref)
	}
	return nil, nil
}

// preview runs a plan as a write would, on the whole state and with the caller's
// rights, but commits nothing.
func (a *API) preview(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error {
	v, err := a.config.Linearizable(ctx)
	if err != nil {
		return err
	}
	changes, err := plan(v.Whole())
	if err == nil {
		err = a.checkSnapshots(v.Whole(), changes)
	}
	if err := checkSent(ctx, v.Whole(), err); err != nil {
		return err
	}
	return Admit(v.Whole(), authz.CallerOf(ctx).Rights, changes)
}

// Admit applies the rules that concern a request as a whole: the caller's rights, which may be nil, the absence of
// placeholders, and then the quotas.
func Admit(v *state.View, rights *access.Rights, changes []state.Change) error {
	if err := rbac.Admit(v, rights, changes); err != nil {
		return err
	}
	if err := rbac.CheckNotRedacted(v, changes); err != nil {
		return err
	}
	if rights != nil {
		return quota.AdmitLimited(v, changes)
	}
	return quota.Admit(v, changes)
}

// whyFiltered finds the object in the caller's view, but explains services and tasks from
// the whole state: other stacks may be what keeps them from running.
func whyFiltered(ctx context.Context, e explain.Explainer, v *state.View, ref string) (api.Why, error) {
	if v == v.Whole() {
		return e.Why(ctx, v, ref, time.Now())
	}
	witness := e.Witness
	e.Witness = nil
	found, err := e.Why(ctx, v, ref, time.Now())
	if err != nil || found.Kind == "node" {
		return found, err
	}
	if witness != nil {
		e.Witness = func(ctx context.Context, t *state.Task) api.Testimony {
			if v.Task(t.ID) == nil {
				return api.Testimony{}
			}
			return failurelog.MaskTestimony(v.Whole(), t, witness(ctx, t))
		}
	}
	return e.Why(ctx, v.Whole(), found.ID, time.Now())
}
