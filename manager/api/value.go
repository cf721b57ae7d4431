package api

import (
	"net/http"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/versions"

	"shoal/api"
	"shoal/core/apiversion"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

func (a *API) addValueRoutes(add func(method, pattern string, h handler)) {
	for _, k := range []query.ValueKind{query.SecretValue, query.ConfigValue} {
		at := "/" + string(k) + "s"
		add("GET", at, a.listValues(k))
		add("POST", at+"/create", a.createValue(k))
		add("GET", at+"/{id}", a.inspectValue(k))
		add("DELETE", at+"/{id}", a.removeValue(k))
		add("POST", at+"/{id}/update", a.updateValue(k))
		add("GET", "/shoal/v1"+at+"/{id}/versions", inspector(a, k.Find, func(v *state.View, x *query.Value) []api.ValueVersion {
			return k.History(v, x.Spec.Name)
		}))
		add("POST", "/shoal/v1"+at+"/{id}/set", a.setValue(k))
	}
}

func (a *API) inspectValue(k query.ValueKind) handler {
	return a.withView(func(w http.ResponseWriter, r *http.Request, v *state.View) error {
		ref := r.PathValue("id")
		x, err := k.Find(v, ref)
		if err != nil {
			return err
		}
		return writeJSON(w, k.Present(x, k.ShownName(v, x, ref)))
	})
}

func (a *API) listValues(k query.ValueKind) handler {
	accepted := []string{"id", "label", "name"}
	if k == query.SecretValue {
		accepted = append(accepted, "names")
	}
	return a.withView(func(w http.ResponseWriter, r *http.Request, v *state.View) error {
		f, err := parseFilters(r, accepted...)
		if err != nil {
			return err
		}
		return writeList(w, k.Filtered(v, f))
	})
}

func (a *API) setValue(k query.ValueKind) handler {
	return withBody(func(w http.ResponseWriter, r *http.Request, request api.ValueSetRequest, body []byte) error {
		if err := validate.CheckValueData(k, swarm.SecretSpec{Data: request.Data}); err != nil {
			return err
		}
		ref, newID := r.PathValue("id"), id.New()
		return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
			changes, set, err := control.PlanValueSet(k, v, ref, newID, request.Data)
			if err != nil {
				return nil, outcome{}, err
			}
			answer, err := encode(set)
			return changes, outcome{http.StatusOK, answer}, err
		})
	})
}

// readValue decodes the spec of a secret, or of a config in the form of a secret's.
func readValue(k query.ValueKind, w http.ResponseWriter, r *http.Request) (spec swarm.SecretSpec, body []byte, err error) {
	if k == query.ConfigValue {
		var c swarm.ConfigSpec
		body, err = readJSON(w, r, &c)
		spec = swarm.SecretSpec{Annotations: c.Annotations, Data: c.Data, Templating: c.Templating}
	} else {
		body, err = readJSON(w, r, &spec)
	}
	if spec.Labels == nil {
		spec.Labels = map[string]string{}
	}
	return spec, body, err
}

func (a *API) createValue(k query.ValueKind) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		spec, body, err := readValue(k, w, r)
		if err != nil {
			return err
		}
		if spec.Templating != nil && versions.LessThan(apiversion.Version(r), "1.37") {
			return apierr.Invalid("%s templating is not supported on the specified API version: %s", k, apiversion.Version(r))
		}
		if err := validate.CheckValue(k, spec); err != nil {
			return err
		}
		x := &query.Value{ID: id.New(), Number: 1, Spec: spec}
		answer, err := encode(swarm.SecretCreateResponse{ID: x.ID})
		if err != nil {
			return err
		}
		return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
			changes, err := control.PlanValueCreate(k, v, x)
			return changes, outcome{http.StatusCreated, answer}, err
		})
	}
}

func (a *API) updateValue(k query.ValueKind) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		version, err := versionParam(r, string(k))
		if err != nil {
			return err
		}
		spec, body, err := readValue(k, w, r)
		if err != nil {
			return err
		}
		if err := validate.Labels("Spec.Labels", spec.Labels); err != nil {
			return err
		}
		ref := r.PathValue("id")
		return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
			changes, err := control.PlanValueLabels(k, v, ref, version, spec)
			return changes, outcome{status: http.StatusOK}, err
		})
	}
}

func (a *API) removeValue(k query.ValueKind) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		ref := r.PathValue("id")
		return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
			changes, err := control.PlanValueRemoval(k, v, ref)
			if err == nil {
				err = checkDockerRemoval(v, r, changes)
			}
			return changes, outcome{status: http.StatusNoContent}, err
		})
	}
}

// checkDockerRemoval keeps generated secrets from "docker stack rm", which removes all that have the stack's label, but leaves its volumes.
func checkDockerRemoval(v *state.View, r *http.Request, changes []state.Change) error {
	if !strings.HasPrefix(r.UserAgent(), "Docker-Client/") {
		return nil
	}
	for _, c := range changes {
		if s := v.Secret(c.Key()); s.IsGenerated() {
			return apierr.Conflict(`secret %s is generated, and is kept for the data of its stack: if that is no longer needed, run "shoal secret rm %[1]s"`, s.Spec.Name)
		}
	}
	return nil
}
