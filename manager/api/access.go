package api

import (
	"context"
	"net/http"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/route"
	"shoal/manager/authz"
	"shoal/manager/explain"
	"shoal/manager/query"
	"shoal/manager/rbac"
	"shoal/raftstore/state"
)

func (a *API) withinScope(resource route.Resource, next handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := a.checkTarget(r, resource); err != nil {
			return err
		}
		return next(w, r)
	}
}

// checkTarget refuses a request for an object that a restricted caller cannot see,
// before its plan could reveal anything about that object.
func (a *API) checkTarget(r *http.Request, resource route.Resource) error {
	rights := authz.CallerOf(r.Context()).Rights
	if rights == nil {
		return nil
	}
	if name := r.PathValue("name"); name != "" && (resource == route.Stacks || resource == route.Releases || resource == route.ReleaseValues) {
		return rbac.CheckStack(*rights, name)
	}
	ref := r.PathValue("id")
	if ref == "" || r.Method == http.MethodGet { // reads use the filtered view anyway
		return nil
	}
	whole := a.config.Store.View()
	// An object that does not exist is left to the plan, which knows repeated requests.
	if find(whole, resource, r.URL.Path, ref) != nil {
		return nil
	}
	return find(rbac.View(whole, rights), resource, r.URL.Path, ref)
}

func find(v *state.View, resource route.Resource, path, ref string) (err error) {
	switch {
	case resource == route.Services:
		_, err = query.FindService(v, ref)
	case resource == route.Networks:
		_, err = query.FindNetwork(v, ref)
	case resource == route.Secrets:
		_, err = query.SecretValue.Find(v, ref)
	case resource == route.Configs:
		_, err = query.ConfigValue.Find(v, ref)
	case strings.HasPrefix(path, "/shoal/v1/volume-claims/"):
		_, err = query.FindClaim(v, ref)
	case strings.HasPrefix(path, "/shoal/v1/volumes/"):
		_, err = query.FindVolume(v, ref)
	}
	return err
}

// preview runs a plan as a write would, on the whole state and with the caller's
// rights, but commits nothing.
func (a *API) preview(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error {
	v, err := a.config.Linearizable(ctx)
	if err != nil {
		return err
	}
	changes, err := plan(v.Whole())
	if err != nil {
		return err
	}
	return rbac.Admit(v.Whole(), authz.CallerOf(ctx).Rights, changes)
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
			return witness(ctx, t)
		}
	}
	return e.Why(ctx, v.Whole(), found.ID, time.Now())
}
