package pull

import (
	"context"
	"io"
	"log/slog"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/worker/engine/enginetest"
)

func TestThePublicImageNeverReplacesALoadedOne(t *testing.T) {
	for name, c := range map[string]struct {
		request Request
		id      string
		err     error
		pulls   int
	}{
		"not loaded":            {request: Request{Image: "app"}, pulls: 1},
		"no node has it":        {request: Request{Image: "app"}, id: "sha256:1"},
		"there is no leader":    {request: Request{Image: "app"}, err: errdefs.ErrUnavailable},
		"the policy is always":  {request: Request{Image: "app", Policy: runspec.PullAlways}, id: "sha256:1", pulls: 1},
		"it names its registry": {request: Request{Image: "reg.example/app"}, err: errdefs.ErrUnavailable, pulls: 1},
	} {
		fake := enginetest.NewFake()
		fake.Publish(c.request.Image)
		p := New(fake, Peers{
			Whole:      func(context.Context, string) (io.ReadCloser, error) { return nil, errdefs.ErrNotFound },
			FindLoaded: func(context.Context, string) (string, error) { return c.id, c.err },
		}, slog.New(slog.DiscardHandler), false, 1)
		err := p.ensure(t.Context(), c.request)
		p.Wait()
		if pulls := fake.Calls("Pull"); pulls != c.pulls || (err == nil) != (c.pulls > 0) {
			t.Errorf("%s: %v after %d pulls, want %d", name, err, pulls, c.pulls)
		}
	}
}
