package tasksocket

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestClonesAreHidden(t *testing.T) {
	const labels = `{"shoal.clone":"shop"}`
	for path, test := range map[string]struct{ response, want string }{
		"/services":          {`[{"ID":"copy","Spec":{"Labels":` + labels + `}},{"ID":"original"}]`, `[{"ID":"original"}]`},
		"/v1.44/tasks":       {`[{"ID":"copy","Spec":{"ContainerSpec":{"Labels":` + labels + `}}}]`, `[]`},
		"/containers/json":   {`[{"Id":"copy","Labels":` + labels + `},{"Id":"shoal.clone"}]`, `[{"Id":"shoal.clone"}]`},
		"/containers/a/json": {`{"Id":"copy","Config":{"Labels":` + labels + `}}`, "not found"},
		"/services/a":        {`{"ID":"original"}`, `{"ID":"original"}`},
		"/events":            {`{"id":"copy","Actor":{"Attributes":` + labels + "}}\n" + `{"id":"original"}` + "\n", `{"id":"original"}`},
	} {
		handler := withoutClones(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, test.response) }))
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
		if got := w.Body.String(); !strings.Contains(got, test.want) || strings.Contains(got, "copy") {
			t.Errorf("%s: got %s, want %s", path, got, test.want)
		}
	}
}
