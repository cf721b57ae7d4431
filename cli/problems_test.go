package cli

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/notify"
)

func TestProblems(t *testing.T) {
	down := api.Problem{
		ID: "service/1", Kind: notify.ServiceDown, Severity: notify.Critical, Summary: "service web is down",
		Cause: "no suitable node", Fix: "shoal why web", StartedAt: time.Now().Add(-5 * time.Minute),
	}
	for _, test := range []struct {
		listed []api.Problem
		flags  string
		code   int
		want   string
	}{
		{[]api.Problem{}, "", 0, "No problems.\n"},
		{[]api.Problem{}, "-o json", 0, "[]\n"},
		{[]api.Problem{down}, "", 1, "CRITICAL: service web is down (service.down)\n  Started: 5 minutes ago\n  Cause:   no suitable node\n"},
		{[]api.Problem{down}, "-o json", 1, `"kind": "service.down"`},
		{[]api.Problem{down}, "--format {{.Fix}}", 1, "shoal why web\n"},
	} {
		f := newFakeServer(t)
		f.streams = func(w http.ResponseWriter, _ *http.Request, path string) bool {
			if path == api.ProblemsPath {
				write(w, test.listed)
			}
			return path == api.ProblemsPath
		}
		stdout, stderr, code := f.run(t, strings.Fields("problems "+test.flags)...)
		if code != test.code || !strings.Contains(stdout, test.want) || stderr != "" {
			t.Errorf("%q: exit %d, stdout %q, stderr %q; want %d and %q", test.flags, code, stdout, stderr, test.code, test.want)
		}
	}
}
