package api

import (
	"cmp"
	"net/http"

	"shoal/raftstore/state"
)

// withView gives a handler a view that has all acknowledged writes, filtered by the caller's scope.
func (a *API) withView(next func(http.ResponseWriter, *http.Request, *state.View) error) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		v, err := a.config.Linearizable(r.Context())
		if err != nil {
			return err
		}
		return next(w, r, v)
	}
}

// withBody gives a handler the decoded body, and the bytes that identify a repeated request.
func withBody[T any](next func(w http.ResponseWriter, r *http.Request, in T, body []byte) error) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		var in T
		body, err := readJSON(w, r, &in)
		if err != nil {
			return err
		}
		return next(w, r, in, body)
	}
}

// pathRef returns the ID or name of the object in a request's path.
func pathRef(r *http.Request) string { return cmp.Or(r.PathValue("id"), r.PathValue("name")) }

// reader serves the result of a query.
func reader[T any](a *API, read func(*state.View, *http.Request) (T, error)) handler {
	return a.withView(func(w http.ResponseWriter, r *http.Request, v *state.View) error {
		out, err := read(v, r)
		if err != nil {
			return err
		}
		return writeJSON(w, out)
	})
}

// objectReader serves the result of a query about the object in the path.
func objectReader[O, T any](a *API, find func(*state.View, string) (O, error), read func(*http.Request, *state.View, O) (T, error)) handler {
	return reader(a, func(v *state.View, r *http.Request) (out T, err error) {
		object, err := find(v, pathRef(r))
		if err != nil {
			return out, err
		}
		return read(r, v, object)
	})
}

// inspector is objectReader for a query that has no parameters and cannot fail.
func inspector[O, T any](a *API, find func(*state.View, string) (O, error), show func(*state.View, O) T) handler {
	return objectReader(a, find, func(_ *http.Request, v *state.View, object O) (T, error) { return show(v, object), nil })
}

// writer decodes and checks a body, commits its plan, and responds without a body.
func writer[T any](a *API, check func(*T) error, plan func(*state.View, *http.Request, T) ([]state.Change, error)) handler {
	return withBody(func(w http.ResponseWriter, r *http.Request, in T, body []byte) error {
		if err := check(&in); err != nil {
			return err
		}
		return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
			changes, err := plan(v, r, in)
			return changes, outcome{status: http.StatusOK}, err
		})
	})
}

// changer is writer for a request that only names an object in its path.
func (a *API) changer(plan func(v *state.View, ref string) ([]state.Change, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
			changes, err := plan(v, pathRef(r))
			return changes, outcome{status: http.StatusOK}, err
		})
	}
}
