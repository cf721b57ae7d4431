package noderpc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/net/httperr"
)

// respond is a cluster in which each node behaves as its name says.
func respond(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	switch r.URL.Host {
	case "echo":
		io.Copy(w, r.Body)
	case "verbose":
		fmt.Fprintf(w, "%q", strings.Repeat("x", 100))
	case "old-manager":
		http.NotFound(w, r)
	case "old-worker":
		httperr.WriteStatus(w, http.StatusServiceUnavailable, errors.New("this node is not a manager"))
	case "busy":
		httperr.Write(w, errdefs.ErrUnavailable)
	case "slow":
		<-r.Context().Done()
		return nil, r.Context().Err()
	default:
		return nil, errors.New("connection refused")
	}
	return w.Result(), nil
}

func greet(ctx context.Context, host string) (string, error) {
	return Call[string](ctx, respond, Post(host, "/rpc/greet", "hello"), 50)
}

func TestCallClassifiesFailures(t *testing.T) {
	type class struct{ unavailable, unreachable, unsupported bool }
	for host, want := range map[string]class{
		"echo":        {},
		"verbose":     {unavailable: true},
		"busy":        {unavailable: true},
		"old-manager": {unsupported: true},
		"old-worker":  {unavailable: true, unsupported: true},
		"off":         {unavailable: true, unreachable: true},
		"bad address": {unavailable: true, unreachable: true},
	} {
		_, err := greet(t.Context(), host)
		if got := (class{errdefs.IsUnavailable(err), IsUnreachable(err), IsUnsupported(err)}); got != want {
			t.Errorf("%s: error %v is %+v, want %+v", host, err, got, want)
		}
	}
}

func TestEachIsolatesNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		got := fmt.Sprint(Each(t.Context(), Fanout[string]{
			Nodes: []string{"slow", "slow", "down", "off", "echo"}, Timeout: time.Second, AtOnce: 2,
			Down: func(node string) bool { return node == "down" },
		}, greet))
		const slow = "{ node did not respond within 1s} "
		if got != "["+slow+slow+"{ node is down} { connection refused} {hello <nil>}]" || time.Since(start) != time.Second {
			t.Errorf("after %s: %s", time.Since(start), got)
		}
	})
}
