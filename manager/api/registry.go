package api

import (
	"net/http"
	"slices"

	"shoal/api/imagespec"
	"shoal/internal/apierr"
	"shoal/manager/controller/registrylogin"
	"shoal/raftstore/state"
)

func (a *API) addRegistryRoutes(add func(method, pattern string, h handler)) {
	add("GET", imagespec.LoginsPath, reader(a, a.listRegistryLogins))
	add("POST", imagespec.LoginsPath+"/{name}", withBody(a.putRegistryLogin))
	add("DELETE", imagespec.LoginsPath+"/{name}", a.changer(registrylogin.PlanRemoval))
	add("GET", "/shoal/v1/stacks/{name}/registries", reader(a, listStackRegistries))
	add("GET", imagespec.TagsPath, reader(a, a.listImageTags))
}

func (a *API) listRegistryLogins(v *state.View, r *http.Request) ([]imagespec.Login, error) {
	checks, err := boolParam(r, "check")
	if err != nil || !checks || a.config.CheckLogins == nil {
		return registrylogin.List(v), err
	}
	if err := a.config.CheckLogins(r.Context()); err != nil {
		return nil, err
	}
	if v, err = a.config.Linearizable(r.Context()); err != nil {
		return nil, err
	}
	return registrylogin.List(v), nil
}

// listStackRegistries relies on checkTarget, because the view of a deployer has no logins.
func listStackRegistries(v *state.View, r *http.Request) ([]string, error) {
	registries := []string{}
	for _, login := range registrylogin.List(v.Whole()) {
		if login.Covers(pathRef(r)) {
			registries = append(registries, login.Registry)
		}
	}
	return registries, nil
}

func (a *API) listImageTags(v *state.View, r *http.Request) ([]imagespec.Tag, error) {
	stacks := r.URL.Query()["stack"]
	for _, stack := range stacks {
		if !slices.Contains(v.StackNames(), stack) {
			return nil, apierr.Invalid("no such stack: %.80s; 'shoal stack ls' lists them", stack)
		}
	}
	if a.config.ImageTags == nil {
		return []imagespec.Tag{}, nil
	}
	return a.config.ImageTags(r.Context(), v, stacks), nil
}

func (a *API) putRegistryLogin(w http.ResponseWriter, r *http.Request, request imagespec.LoginRequest, body []byte) error {
	request.Registry = pathRef(r)
	if err := request.Validate(); err != nil {
		return apierr.Invalid("%v", err)
	}
	if a.config.RegistryLogin == nil {
		return apierr.Precondition("this manager has no engine with which to check the login")
	}
	before, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	registries := registrylogin.Registries{Login: a.config.RegistryLogin, Inspect: a.config.Distribution}
	login, err := registries.Prepare(r.Context(), before, request)
	if err != nil {
		return err
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := registrylogin.PlanPut(v, login)
		if err != nil {
			return nil, outcome{}, err
		}
		response, err := encode(imagespec.Login{LoginSpec: login.Spec})
		return changes, outcome{http.StatusOK, response}, err
	})
}
