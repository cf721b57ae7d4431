package cli

import (
	"net/http"
	"strings"
	"testing"

	"shoal/api/jobspec"
)

func TestWaitNamesARemovedJob(t *testing.T) {
	f := newFakeServer(t)
	f.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
		if !strings.Contains(path, "/jobs/") {
			return false
		}
		w.Header().Set("Content-Type", "application/json")
		if r.Method == http.MethodPost {
			write(w, jobspec.Run{ID: "run1", ServiceID: "service1"})
		} else {
			w.WriteHeader(http.StatusNotFound)
			write(w, map[string]string{"message": "service service1 not found"})
		}
		return true
	}
	if _, errs, code := f.run(t, "job", "run", "--wait", "report"); code != 1 || !strings.Contains(errs, "job report or its run run1 was removed") {
		t.Errorf("exit code %d: %s", code, errs)
	}
}
