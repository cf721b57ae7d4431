package api

import (
	"context"
	"net/http"
	"slices"
	"time"

	"shoal/api/gitspec"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/net/pki"
	"shoal/manager/authz"
	"shoal/manager/controller/gitsource"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

func (a *API) addGitRoutes(add func(method, pattern string, h handler)) {
	const path = gitspec.Path + "/{name}"
	add("GET", gitspec.Path, reader(a, a.listGitSources))
	add("POST", gitspec.Path, withBody(a.createGitSource))
	add("GET", path, a.afterSyncRequest(objectReader(a, gitsource.Find, a.inspectGitSource)))
	add("POST", path, withBody(a.updateGitSource))
	add("DELETE", path, a.changer(gitsource.PlanRemoval))
	add("POST", path+"/sync", a.changer(gitsource.PlanSync))
	add("POST", path+"/rebuild", a.changer(gitsource.PlanRebuild))
	add("POST", path+"/pause", a.changer(gitsource.PlanPause))
	add("POST", path+"/resume", a.changer(gitsource.PlanResume))
	add("POST", path+"/report", withBody(a.reportOnGitSource))
}

// afterSyncRequest delays a request with the parameter wait.
func (a *API) afterSyncRequest(next handler) handler {
	const pace = 100 * time.Millisecond // bounds the work of idle sources in a busy cluster
	return func(w http.ResponseWriter, r *http.Request) error {
		waits, err := boolParam(r, "wait")
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(r.Context(), gitspec.SyncWait)
		defer cancel()
		for waits {
			changed := a.config.Store.Changed()
			s := a.config.Store.View().GitSource(pathRef(r))
			isIdle := s != nil && s.Status.SyncsRequested == s.Status.SyncsDone
			waits = isIdle && backoff.Pause(ctx, pace) == nil && backoff.Until(ctx, changed, time.Time{}) == nil
		}
		return next(w, r)
	}
}

func (a *API) inspectGitSource(r *http.Request, v *state.View, s *state.GitSource) (gitspec.Source, error) {
	caller := authz.CallerOf(r.Context())
	polledAt, _ := time.Parse(time.RFC3339, r.URL.Query().Get("polled")) // only the source's task sends it
	a.config.GitContacts.Record(v, s, caller.Credential, polledAt)
	out := a.config.GitContacts.Annotate(v, s, gitsource.Present(v, s))
	if caller.Rights == nil { // it has the values of variables
		out.Plan = s.Plan
	}
	return out, nil
}

func (a *API) listGitSources(v *state.View, r *http.Request) ([]gitspec.Source, error) {
	stacks := r.URL.Query()["stack"]
	list := []gitspec.Source{}
	for s := range v.GitSources() {
		if len(stacks) == 0 || slices.Contains(stacks, s.Spec.Stack) {
			list = append(list, a.config.GitContacts.Annotate(v, s, gitsource.Summarize(v, s)))
		}
	}
	return list, nil
}

func (a *API) createGitSource(w http.ResponseWriter, r *http.Request, request gitspec.Create, body []byte) error {
	if err := validate.CheckStackName(request.Stack); err != nil {
		return err
	}
	if err := request.Validate(); err != nil {
		return apierr.Invalid("%v", err)
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		root, err := pki.ParseCert(v.Cluster().RootCert)
		if err != nil {
			return nil, outcome{}, err
		}
		changes, err := gitsource.PlanCreate(v, request, pki.NewUserToken(root), authz.CallerOf(r.Context()).String(), time.Now().UTC())
		return changes, outcome{status: http.StatusCreated}, err
	})
}

func (a *API) updateGitSource(w http.ResponseWriter, r *http.Request, update gitspec.Update, body []byte) error {
	update.Stack = pathRef(r)
	if err := update.Validate(); err != nil {
		return apierr.Invalid("%v", err)
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		root, err := pki.ParseCert(v.Cluster().RootCert)
		if err != nil {
			return nil, outcome{}, err
		}
		changes, err := gitsource.PlanUpdate(v, update, pki.NewUserToken(root), authz.CallerOf(r.Context()).String(), time.Now().UTC())
		if err != nil {
			return nil, outcome{}, err
		}
		draft := state.NewDraft(v)
		if err := draft.Add(changes); err != nil {
			return nil, outcome{}, err
		}
		response, err := encode(gitsource.Present(draft.View(), draft.View().GitSource(update.Stack)))
		return changes, outcome{http.StatusOK, response}, err
	})
}

func (a *API) reportOnGitSource(w http.ResponseWriter, r *http.Request, report gitspec.Report, body []byte) error {
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := gitsource.PlanReport(v, pathRef(r), authz.CallerOf(r.Context()).Credential, report, time.Now().UTC())
		return changes, outcome{status: http.StatusOK}, err
	})
}

// withAcceptance adds to the changes of a deploy what the Git source of its stack records of it.
func withAcceptance(v *state.View, r *http.Request, changes []state.Change, result gitspec.Deploy) ([]state.Change, error) {
	accepted, err := gitsource.PlanAcceptance(v, r.PathValue("name"), authz.CallerOf(r.Context()).Credential, result, sentStack(r.Context()).Services)
	return append(changes, accepted...), err
}
