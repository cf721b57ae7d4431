package image

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestLoadedImagesAreRecorded(t *testing.T) {
	service, revision := statetest.Service("web", 1)
	revision.Spec.TaskTemplate.ContainerSpec.Image = "app"
	store := statetest.New(&state.Cluster{FeatureLevel: state.Level}, service, revision, statetest.Task("t1", "web", 1, "n1"),
		statetest.Node("m1", statetest.Manager), statetest.Node("m2", statetest.Manager), statetest.Node("n1"), statetest.Node("n2"))
	loaded := func(id string, year int) string {
		return fmt.Sprintf(`{"Id":%q,"Created":"%d-01-01T00:00:00Z"}`, id, year)
	}
	const (
		pulled = `{"Id":"public","RepoDigests":["app@sha256:1"]}`
		copied = `{"Id":"old","RepoTags":["app:latest","shoal.invalid/built:1"]}`
	)
	for _, step := range []struct {
		name    string
		engines map[string]string
		want    string
	}{
		{"only on a worker", map[string]string{"n2": loaded("stray", 2020)}, ""},
		{"pulled", map[string]string{"m1": pulled}, ""},
		{"pulled into the containerd store", map[string]string{"m1": `{"Id":"public","RepoDigests":["app@public"]}`}, ""},
		{"loaded into the containerd store", map[string]string{"m1": `{"Id":"own","RepoDigests":["app@own"]}`}, "own"},
		{"the newest of two", map[string]string{"m1": loaded("old", 2020), "m2": loaded("new", 2021)}, "new"},
		{"its manager is lost", map[string]string{"m1": pulled}, "new"},
		{"a copy does not count", map[string]string{"m1": copied}, "new"},
		{"replaced with docker pull", map[string]string{"m2": pulled}, ""},
	} {
		l := Loaded{
			Store:      store,
			InRegistry: func(_ context.Context, ref, _ string) bool { return ref == "app@public" },
			Open: func(_ context.Context, nodeID, _ string) (io.ReadCloser, error) {
				if step.engines[nodeID] == "" {
					return nil, errdefs.ErrUnavailable
				}
				return io.NopCloser(strings.NewReader(step.engines[nodeID])), nil
			},
		}
		if id, err := l.Refresh(t.Context(), "app:latest"); id != step.want || err != nil {
			t.Errorf("%s: %q, %v; want %q", step.name, id, err, step.want)
		}
		if id, _ := l.Refresh(t.Context(), "unused:latest"); id != "" {
			t.Errorf("%s: a name that no service uses is %q", step.name, id)
		}
		isServedRightly := needs(store.View(), "n1", step.want) && !needs(store.View(), "n2", step.want)
		if step.want != "" && !isServedRightly {
			t.Errorf("%s: only the node with the task should get the image", step.name)
		}
	}
}
