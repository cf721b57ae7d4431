package auth

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

func TestOnlyTemporaryFailuresOfTheRunnerAreRetried(t *testing.T) {
	for status, want := range map[int]string{http.StatusServiceUnavailable: "a-token", http.StatusForbidden: "a-token", http.StatusUnauthorized: ""} {
		var requests atomic.Int32
		runner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) == 1 {
				w.WriteHeader(status)
			}
			fmt.Fprint(w, `{"value": "a-token"}`)
		}))
		token, err := gitHubToken(t.Context(), func(string) string { return runner.URL }, "shoal")
		runner.Close()
		if token != want || (err == nil) != (want != "") {
			t.Errorf("after status %d: %q, %v", status, token, err)
		}
	}
}
