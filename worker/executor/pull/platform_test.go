package pull

import (
	"context"
	"log/slog"
	"testing"

	"shoal/api/runspec"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

// amd64Engine has every image, for amd64.
type amd64Engine struct{ *enginetest.Fake }

func (amd64Engine) Image(context.Context, string) (engine.Image, error) {
	return engine.Image{ID: "sha256:1", Platform: "linux/amd64"}, nil
}

func TestLocalImageServesEverySpellingOfItsPlatform(t *testing.T) {
	for platform, isLocal := range map[string]bool{"linux/amd64": true, "linux/x86_64": true, "amd64": true, "linux/aarch64": false} {
		for _, policy := range []string{runspec.PullNever, runspec.PullMissing} {
			fake := enginetest.NewFake()
			p := New(amd64Engine{fake}, Peers{}, slog.New(slog.DiscardHandler), false, 1)
			err := p.ensure(t.Context(), Request{Image: "db.test/db:1", Platform: platform, Policy: policy})
			p.Wait()
			if got := err == nil && fake.Calls("Pull") == 0; got != isLocal {
				t.Errorf("%s, pull %s: %d pulls and error %v", platform, policy, fake.Calls("Pull"), err)
			}
		}
	}
}
