package authz

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"shoal/api/route"
)

func TestBindRequiresOneHandlerPerRoute(t *testing.T) {
	for name, handlers := range map[string]Handlers{
		"missing handler": {},
		"missing route":   {"GET /a": http.NotFound, "GET /b": http.NotFound},
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("Bind accepted the handlers")
				}
			}()
			Bind([]route.Route{{Pattern: "GET /a"}}, handlers)
		})
	}
}

func TestForwardedCaller(t *testing.T) {
	manager, worker := Caller{Role: route.Manager, Name: "m1"}, Caller{Role: route.Worker, Name: "w1"}
	user := Caller{Role: route.Local, Name: "1000", Description: "uid 1000 (zoë) on node m1"}
	sent := http.Header{Header: {"set", "by the client"}}
	user.SetHeader(sent)
	if got := sent.Get(Header); got != user.Description {
		t.Errorf("the first value is %q", got)
	}
	for name, c := range map[string]struct {
		peer   Caller
		verb   route.Verb
		values []string
		want   Caller // zero: status 401
	}{
		"from a manager":      {manager, route.Impersonate, sent[Header], user},
		"from a worker":       {worker, route.Impersonate, sent[Header], worker},
		"without an identity": {Caller{}, route.Impersonate, sent[Header], Caller{}},
		"on another route":    {manager, route.Get, sent[Header], manager},
		"the manager's own":   {manager, route.Impersonate, nil, manager},
		"only the text":       {manager, route.Impersonate, []string{"client alice"}, Caller{}},
		"malformed":           {manager, route.Impersonate, []string{"x", "{"}, Caller{}},
		"unknown field":       {manager, route.Impersonate, []string{"x", `{"Role":"client","Unknown":1}`}, Caller{}},
	} {
		var got Caller
		mux := Bind([]route.Route{{Pattern: "/", Verb: c.verb, Roles: []route.Role{route.Manager, route.Worker}}},
			Handlers{"/": func(_ http.ResponseWriter, r *http.Request) { got = CallerOf(r.Context()) }})
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(WithCaller(t.Context(), c.peer), http.MethodGet, "/", nil)
		r.Header[Header] = c.values
		mux.ServeHTTP(w, r)
		if got != c.want || (w.Code == http.StatusUnauthorized) != (c.want == Caller{}) {
			t.Errorf("%s: status %d, caller %#v, want %#v", name, w.Code, got, c.want)
		}
	}
}
