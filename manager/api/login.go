package api

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/authz"
	"shoal/manager/controller/login"
	"shoal/raftstore/state"
)

func (a *API) addLoginRoutes(add func(method, pattern string, h handler)) {
	add("GET", access.LoginPath, reader(a, func(v *state.View, _ *http.Request) ([]access.LoginOption, error) {
		return login.Options(v.Whole()), nil
	}))
	add("POST", access.LoginPath+"/start", withBody(a.startLogin))
	add("POST", access.LoginPath, withBody(a.login))
	add("DELETE", access.LoginPath, a.logout)
	add("GET", access.ProvidersPath, reader(a, listProviders))
	add("POST", access.ProvidersPath, withBody(a.createProvider))
	add("POST", access.ProvidersPath+"/{name}", withBody(a.updateProvider))
	add("DELETE", access.ProvidersPath+"/{name}", a.changer(login.PlanRemoval))
	add("POST", access.ProvidersPath+"/{name}/rules", withBody(a.addRule))
	add("DELETE", access.ProvidersPath+"/{name}/rules/{rule}", func(w http.ResponseWriter, r *http.Request) error {
		return a.changer(func(v *state.View, name string) ([]state.Change, error) {
			return login.PlanRuleRemoval(v, name, r.PathValue("rule"))
		})(w, r)
	})
}

func listProviders(v *state.View, _ *http.Request) ([]access.Provider, error) {
	list := []access.Provider{}
	for p := range v.Providers() {
		list = append(list, login.Present(v, p))
	}
	return list, nil
}

func (a *API) createProvider(w http.ResponseWriter, r *http.Request, spec access.ProviderSpec, body []byte) error {
	if err := spec.Validate(); err != nil {
		return apierr.Invalid("%v", err)
	}
	return a.putCheckedProvider(w, r, body, func(v *state.View) (*state.Provider, error) { return login.New(v, spec) })
}

func (a *API) updateProvider(w http.ResponseWriter, r *http.Request, update access.ProviderUpdate, body []byte) error {
	return a.putCheckedProvider(w, r, body, func(v *state.View) (*state.Provider, error) { return login.Updated(v, pathRef(r), update) })
}

func (a *API) addRule(w http.ResponseWriter, r *http.Request, rule access.Rule, body []byte) error {
	return a.putProvider(w, r, body, func(v *state.View) (*state.Provider, error) {
		return login.WithRule(v, pathRef(r), rule, r.URL.Query().Get("before"))
	})
}

// putCheckedProvider is putProvider after a request to the issuer. A repeated request gets its first outcome.
func (a *API) putCheckedProvider(w http.ResponseWriter, r *http.Request, body []byte, next func(*state.View) (*state.Provider, error)) error {
	p, refused := next(a.config.Store.View())
	if refused == nil {
		refused = login.Check(r.Context(), p.Spec)
	}
	return a.putProvider(w, r, body, func(v *state.View) (*state.Provider, error) {
		p, err := next(v)
		return p, cmp.Or(refused, err)
	})
}

func (a *API) putProvider(w http.ResponseWriter, r *http.Request, body []byte, next func(*state.View) (*state.Provider, error)) error {
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		p, err := next(v)
		if err != nil {
			return nil, outcome{}, err
		}
		response, err := encode(login.Present(v, p))
		return login.PlanPut(v, p), outcome{http.StatusOK, response}, err
	})
}

func (a *API) loginProvider(r *http.Request, name string) (*state.Provider, error) {
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return nil, err
	}
	return login.Find(v.Whole(), name)
}

func (a *API) startLogin(w http.ResponseWriter, r *http.Request, start access.LoginStart, _ []byte) error {
	p, err := a.loginProvider(r, start.Provider)
	if err != nil {
		return err
	}
	prompt, err := a.issuers.Start(r.Context(), p.Spec, start)
	if err != nil {
		return err
	}
	return writeJSON(w, prompt)
}

// login does not use commit, which would store the response and with it the token.
func (a *API) login(w http.ResponseWriter, r *http.Request, request access.LoginRequest, _ []byte) error {
	p, err := a.loginProvider(r, request.Provider)
	if err != nil {
		return err
	}
	user, err := a.issuers.Verify(r.Context(), p.Spec, request)
	if isSlow := errors.Is(err, login.ErrSlowDown); isSlow || errors.Is(err, login.ErrPending) {
		return writeJSON(w, access.LoginResponse{SlowDown: isSlow})
	}
	if err != nil {
		return err
	}
	now := time.Now().UTC()
	c, err := login.Credential(p, user, id.New(), now)
	if err != nil {
		return err
	}
	issued, err := a.issue(r.Context(), c, nil)
	if err != nil {
		return err
	}
	// The rules decide, and not a credential that the request may have too.
	ctx := authz.WithCaller(r.Context(), authz.Caller{Description: c.Identity.Login.User + " via " + c.CreatedBy})
	err = a.config.Store.Update(ctx, func(v *state.View) ([]state.Change, error) { return login.PlanLogin(v, p, user, c, now) })
	if err != nil {
		return err
	}
	return writeJSON(w, access.LoginResponse{Token: issued.Token, Identity: c.Identity})
}

func (a *API) logout(w http.ResponseWriter, r *http.Request) error {
	caller := authz.CallerOf(r.Context())
	caller.Rights = nil // every role may revoke its own token
	plan := func(v *state.View, _ string) ([]state.Change, error) {
		return login.PlanLogout(v, caller.Credential), nil
	}
	return a.changer(plan)(w, r.WithContext(authz.WithCaller(r.Context(), caller)))
}
