package pull

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/containerd/errdefs"

	"shoal/internal/docker/enginerr"
	"shoal/worker/engine/enginetest"
)

const (
	tooMany  = "toomanyrequests: You have reached your pull rate limit"
	noLogin  = "Get \"https://reg.example/v2/app/manifests/latest\": no basic auth credentials"
	badLogin = "Head \"https://reg.example/v2/app/manifests/latest\": unauthorized: authentication required"
)

func TestOfflineNeverPulls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.NewFake()
		fake.Publish("reg.example/app")
		p := New(fake, Peers{}, slog.New(slog.DiscardHandler), true, 1)
		if err := p.ensure(t.Context(), Request{Image: "reg.example/app"}); err != nil || fake.Calls("Pull") != 0 {
			t.Errorf("ensure: %v after %d pulls", err, fake.Calls("Pull"))
		}
	})
}

func TestWhatRegistriesSayIsUnderstood(t *testing.T) {
	for text, want := range map[string]string{
		// by Docker Engine 20.10 of a registry that answers so, or hangs up
		tooMany: "busy", "error parsing HTTP 429 response body: invalid character 'b' looking for beginning of value: \"busy\"": "busy",
		"Head \"http://127.0.0.1:5999/v2/a/b/manifests/1\": EOF": "busy", "received unexpected HTTP status: 500 Internal Server Error": "busy",
		"unexpected status code https://reg.example/v2/app/manifests/1: 429 Too Many Requests": "busy", // by later ones
		"received unexpected HTTP status: 502 Bad Gateway":                                     "busy", "read tcp 10.0.0.1:1->10.0.0.2:443: read: connection reset by peer": "busy",
		"Get \"https://reg.example/v2/\": dial tcp 10.0.0.1:443: connect: connection refused": "unreachable", "lookup reg.example: no such host": "unreachable",
		noLogin: "auth", badLogin: "auth", "manifest for reg.example/app:1 not found: manifest unknown": "",
	} {
		err := fmt.Errorf("%w: %s", errdefs.ErrUnknown, text)
		got := ""
		switch {
		case unreachable(err):
			got = "unreachable"
		case busy(err):
			got = "busy"
		case enginerr.RegistryDenied.Matches(err.Error()):
			got = "auth"
		}
		if got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
	if gone := fmt.Errorf("%w: %s", errdefs.ErrUnavailable, "unexpected EOF"); busy(gone) || unreachable(gone) {
		t.Error("an engine that is gone is taken for its registry")
	}
}
