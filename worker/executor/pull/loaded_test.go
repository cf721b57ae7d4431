package pull

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/internal/docker/enginerr"
	"shoal/worker/engine/enginetest"
)

// ensureWith provides an image on a node whose managers respond with id and err. No other node sends an image.
func ensureWith(t *testing.T, fake *enginetest.Fake, r Request, id string, err error) error {
	p := New(fake, Peers{
		Whole:      func(context.Context, string) (io.ReadCloser, error) { return nil, errdefs.ErrNotFound },
		FindLoaded: func(context.Context, string) (string, error) { return id, err },
	}, slog.New(slog.DiscardHandler), false, 1)
	defer p.Wait()
	return p.ensure(t.Context(), r)
}

func TestThePublicImageNeverReplacesALoadedOne(t *testing.T) {
	for name, c := range map[string]struct {
		request Request
		id      string
		err     error
		pulls   int
		waits   bool
	}{
		"not loaded":            {request: Request{Image: "app"}, pulls: 1},
		"not loaded, always":    {request: Request{Image: "app", Policy: runspec.PullAlways}, pulls: 1},
		"no node has it":        {request: Request{Image: "app"}, id: "sha256:1"},
		"the policy is always":  {request: Request{Image: "app", Policy: runspec.PullAlways}, id: "sha256:1"},
		"no manager responds":   {request: Request{Image: "app"}, err: errdefs.ErrUnavailable, waits: true},
		"a manager fails":       {request: Request{Image: "app"}, err: errdefs.ErrInternal, waits: true},
		"the managers refuse":   {request: Request{Image: "app"}, err: errdefs.ErrFailedPrecondition},
		"it names its registry": {request: Request{Image: "reg.example/app"}, err: errdefs.ErrUnavailable, pulls: 1},
	} {
		fake := enginetest.NewFake()
		fake.Publish(c.request.Image)
		err := ensureWith(t, fake, c.request, c.id, c.err)
		if pulls := fake.Calls("Pull"); pulls != c.pulls || (err == nil) != (c.pulls > 0) || enginerr.Temporary(err) != c.waits {
			t.Errorf("%s: %v after %d pulls, want %d", name, err, pulls, c.pulls)
		}
	}
}

func TestWhatHappensToTheImageOfANode(t *testing.T) {
	outage := errors.New("dial tcp: i/o timeout")
	for name, c := range map[string]struct {
		request               Request
		isLoaded              bool
		id                    string
		errManager, errLookup error
		isReplaced, fails     bool
	}{
		"loaded, always":             {request: Request{Policy: runspec.PullAlways}, isLoaded: true},
		"loaded, another platform":   {request: Request{Platform: "linux/s390x"}, isLoaded: true, fails: true},
		"loaded, elsewhere too":      {isLoaded: true, id: "sha256:1"},
		"pulled, always":             {request: Request{Policy: runspec.PullAlways}, isReplaced: true},
		"pulled, another platform":   {request: Request{Platform: "linux/s390x"}, isReplaced: true},
		"pulled, no manager":         {errManager: errdefs.ErrUnavailable, isReplaced: true},
		"pulled, loaded elsewhere":   {id: "sha256:1", fails: true},
		"pulled, refused":            {errManager: errdefs.ErrFailedPrecondition, fails: true},
		"pulled, an outage":          {errLookup: outage},
		"pulled, always, an outage":  {request: Request{Policy: runspec.PullAlways}, errLookup: outage, fails: true},
		"pulled, always, no manager": {request: Request{Policy: runspec.PullAlways}, errManager: errdefs.ErrUnavailable, isReplaced: true},
	} {
		for _, isContainerd := range []bool{false, true} {
			fake := enginetest.NewFake()
			fake.ContainerdStore = isContainerd
			fake.Publish("app")
			if c.isLoaded {
				fake.Build("app")
			} else if err := fake.Pull(t.Context(), "app", "", "", nil); err != nil {
				t.Fatal(err)
			}
			fake.Publish("app") // the tag moves
			fake.Fail("InRegistry", -1, c.errLookup)
			fake.Fail("Pull", -1, c.errLookup)
			before, _ := fake.Image(t.Context(), "app")
			c.request.Image = "app"
			err := ensureWith(t, fake, c.request, c.id, c.errManager)
			after, _ := fake.Image(t.Context(), "app")
			if isReplaced := after.ID != before.ID; isReplaced != c.isReplaced || (err != nil) != c.fails {
				t.Errorf("%s, containerd %t: replaced %t, error %v", name, isContainerd, isReplaced, err)
			}
		}
	}
}
