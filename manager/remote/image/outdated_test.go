package image

import (
	"context"
	"io"
	"strings"
	"testing"

	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

func TestServicesWithAnEarlierLoadedImageAreOutdated(t *testing.T) {
	for name, c := range map[string]struct {
		engines    map[string]string
		isOutdated bool
	}{
		"unchanged":                {map[string]string{"n1": loadedImage("old", 2020)}, false},
		"loaded again on its node": {map[string]string{"n1": loadedImage("new", 2021)}, true},
		"a build on each node":     {map[string]string{"n1": loadedImage("old", 2020), "m1": loadedImage("new", 2021)}, false},
		"a current copy":           {map[string]string{"n1": copiedImage, "m1": loadedImage("1", 2020)}, false},
		"a new original":           {map[string]string{"n1": copiedImage, "m1": loadedImage("2", 2021)}, true},
		"a lost original":          {map[string]string{"n1": copiedImage}, false},
		"no response":              {map[string]string{"m1": loadedImage("new", 2021)}, false},
	} {
		store := loadedStore(func(task *state.Task) {
			task.Desired = taskstate.Running
			task.Status.State = taskstate.Running
		})
		service := *store.View().Service("web")
		service.Spec.Labels = map[string]string{stackspec.Label: "shop"}
		store.Put(&service)
		loaded := loadedWith(store, c.engines, nil)
		openImage := loaded.Open
		loaded.Open = func(ctx context.Context, nodeID, path string) (io.ReadCloser, error) {
			if strings.HasPrefix(path, "/containers/") {
				return io.NopCloser(strings.NewReader(`{"Image":"old"}`)), nil
			}
			return openImage(ctx, nodeID, path)
		}
		if got := loaded.Outdated(t.Context(), "shop", "app"); (len(got) > 0) != c.isOutdated {
			t.Errorf("%s: got %q", name, got)
		}
		restarted := service
		restarted.Spec.TaskTemplate.ForceUpdate++
		store.Put(&restarted)
		if got := loaded.Outdated(t.Context(), "shop", "app"); len(got) > 0 {
			t.Errorf("%s: a service that is being restarted got %q", name, got)
		}
		store.Put(&service)
		if got := loaded.Outdated(t.Context(), "blog", "app"); len(got) > 0 {
			t.Errorf("%s: another stack got %q", name, got)
		}
	}
}
