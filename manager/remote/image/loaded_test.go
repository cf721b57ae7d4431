package image

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/imagespec"
	"shoal/manager/controller"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// What engines say about app:latest.
const (
	pulledImage           = `{"Id":"public","RepoDigests":["app@sha256:1"]}`
	pulledContainerdImage = `{"Id":"public","RepoDigests":["app@public"]}`
	loadedContainerdImage = `{"Id":"own","RepoDigests":["app@own"]}`
	copiedImage           = `{"Id":"old","RepoTags":["app:latest","shoal.invalid/built:1"]}`
)

func loadedImage(id string, year int) string {
	return fmt.Sprintf(`{"Id":%q,"Created":"%d-01-01T00:00:00Z"}`, id, year)
}

// loadedStore has the managers m1 and m2, the workers n1 to n3, and a task with the image app on n1.
func loadedStore(options ...func(*state.Task)) *statetest.Store {
	service, revision := statetest.Service("web", 1)
	revision.Spec.TaskTemplate.ContainerSpec.Image = "app"
	return statetest.New(&state.Cluster{FeatureLevel: state.Level}, service, revision, statetest.Task("t1", "web", 1, "n1", options...),
		statetest.Node("m1", statetest.Manager), statetest.Node("m2", statetest.Manager), statetest.Node("n1"), statetest.Node("n2"), statetest.Node("n3"))
}

// loadedWith has a Docker Hub that fails with errHub, or else has app:latest as the image public.
func loadedWith(store controller.Store, engines map[string]string, errHub error) *Loaded {
	return &Loaded{
		Store: store,
		LookUp: func(_ context.Context, ref, _ string) error {
			if errHub == nil && ref != "app@public" && ref != "app:latest" {
				return &imagespec.Failure{Kind: imagespec.NoImage}
			}
			return errHub
		},
		Open: func(_ context.Context, nodeID, _ string) (io.ReadCloser, error) {
			if engines[nodeID] == "" {
				return nil, errdefs.ErrUnavailable
			}
			return io.NopCloser(strings.NewReader(engines[nodeID])), nil
		},
	}
}

func TestLoadedImagesAreRecorded(t *testing.T) {
	store := loadedStore()
	absent := &imagespec.Failure{Kind: imagespec.Denied}
	for _, step := range []struct {
		name    string
		engines map[string]string
		errHub  error
		want    string
	}{
		{"pulled", map[string]string{"m1": pulledImage}, nil, ""},
		{"pulled into the containerd store", map[string]string{"m1": pulledContainerdImage}, nil, ""},
		{"only on a worker", map[string]string{"n2": loadedImage("first", 2020)}, absent, "first"},
		{"a new version, and Docker Hub has the name now", map[string]string{"n2": loadedImage("second", 2030)}, nil, "second"},
		{"another worker cannot take the name", map[string]string{"n3": loadedImage("stray", 2031)}, absent, "second"},
		{"a manager can", map[string]string{"m1": loadedContainerdImage, "n2": loadedImage("second", 2030)}, nil, "own"},
		{"the newest of two", map[string]string{"m1": loadedImage("old", 2020), "m2": loadedImage("new", 2021)}, nil, "new"},
		{"its manager is lost", map[string]string{"m1": pulledImage}, nil, "new"},
		{"a copy does not count", map[string]string{"m1": copiedImage}, nil, "new"},
		{"replaced with docker pull", map[string]string{"m2": pulledImage, "n1": copiedImage}, nil, ""},
	} {
		l := loadedWith(store, step.engines, step.errHub)
		if got, err := l.Refresh(t.Context(), "app:latest"); got.ID != step.want || got.Refusal != "" || err != nil {
			t.Errorf("%s: %+v, %v; want %q", step.name, got, err, step.want)
		}
		if got, _ := l.Refresh(t.Context(), "unused:latest"); got.ID != "" {
			t.Errorf("%s: a name that no service uses is %q", step.name, got.ID)
		}
		isServedRightly := needs(store.View(), "n1", step.want) && !needs(store.View(), "n2", step.want)
		if step.want != "" && !isServedRightly {
			t.Errorf("%s: only the node with the task should get the image", step.name)
		}
	}
}

func TestAnImageOfAWorkerNeitherReplacesAPublicOneNorIsReplaced(t *testing.T) {
	own := loadedImage("own", 2020)
	absent := &imagespec.Failure{Kind: imagespec.Denied}
	outage := errors.New("dial tcp: i/o timeout")
	for name, c := range map[string]struct {
		engines     map[string]string
		errHub      error
		hasRun      bool
		id, refusal string
		isPinned    bool
	}{
		"on two workers":             {engines: map[string]string{"n2": own, "n3": own}, errHub: absent, id: "own"},
		"in the containerd store":    {engines: map[string]string{"n2": loadedContainerdImage}, errHub: absent, id: "own"},
		"two versions":               {engines: map[string]string{"n2": own, "n3": loadedImage("other", 2021)}, errHub: absent, refusal: "has another"},
		"a public name":              {engines: map[string]string{"n2": own}, refusal: "Docker Hub has another"},
		"a public name, containerd":  {engines: map[string]string{"n2": loadedContainerdImage}, refusal: "Docker Hub has another"},
		"a private name":             {engines: map[string]string{"n2": own, "n3": pulledImage}, errHub: absent, refusal: "Docker Hub has another"},
		"an outage":                  {engines: map[string]string{"n2": own}, errHub: outage, refusal: "does not respond"},
		"the public image runs":      {engines: map[string]string{"n2": own}, hasRun: true},
		"only the loaded image runs": {engines: map[string]string{"n1": own}, hasRun: true, refusal: "on a manager to run it on all nodes"},
		"pulled":                     {engines: map[string]string{"n2": pulledImage, "n3": pulledContainerdImage}, isPinned: true},
		"pulled, an outage":          {engines: map[string]string{"n2": pulledContainerdImage}, errHub: outage, isPinned: true},
		"the public image, loaded":   {engines: map[string]string{"m1": pulledImage, "n2": loadedImage("public", 2020)}, isPinned: true},
	} {
		store := loadedStore(func(task *state.Task) {
			if c.hasRun {
				task.Status.ContainerID = "c1"
			}
		})
		l := loadedWith(store, c.engines, c.errHub)
		holder := l.Holder(t.Context(), "app", func(ref string) error { return l.LookUp(t.Context(), ref, "") })
		if (holder == "") != c.isPinned {
			t.Errorf("%s: a deploy finds it on %q", name, holder)
		}
		got, err := l.Refresh(t.Context(), "app:latest")
		if err != nil || got.ID != c.id || (got.Refusal == "") != (c.refusal == "") || !strings.Contains(got.Refusal, c.refusal) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestAPrivateImageIsNotLoadedWhileOneServiceCanPullIt(t *testing.T) {
	store := loadedStore()
	service, revision := statetest.Service("worker", 1)
	revision.Spec.TaskTemplate.ContainerSpec.Image = "app"
	revision.RegistryAuth = "valid"
	store.Put(service, revision)
	l := loadedWith(store, map[string]string{"n2": pulledContainerdImage}, nil)
	l.LookUp = func(_ context.Context, _, auth string) error {
		if auth != "valid" {
			return &imagespec.Failure{Kind: imagespec.Denied}
		}
		return nil
	}
	if got, err := l.Refresh(t.Context(), "app:latest"); got.ID != "" || got.Refusal != "" || err != nil {
		t.Errorf("%+v, %v", got, err)
	}
}

// followerStore cannot write.
type followerStore struct{ *statetest.Store }

func (followerStore) Update(context.Context, func(*state.View) ([]state.Change, error)) error {
	return errdefs.ErrUnavailable
}

func TestAManagerRespondsWithoutALeader(t *testing.T) {
	store := loadedStore()
	follower := followerStore{store}
	if got, err := loadedWith(follower, nil, nil).Recall(t.Context(), "app:latest"); got.ID != "" || err != nil {
		t.Errorf("a public image: %+v, %v", got, err)
	}
	if _, err := loadedWith(follower, nil, nil).Recall(t.Context(), "new:latest"); !errdefs.IsUnavailable(err) {
		t.Errorf("the image of a service that the replica lacks: %v", err)
	}
	engines := map[string]string{"m1": loadedImage("own", 2020)}
	if _, err := loadedWith(follower, engines, nil).Recall(t.Context(), "app:latest"); !errdefs.IsUnavailable(err) {
		t.Errorf("a loaded image without a record: %v", err)
	}
	store.Put(&state.LoadedImage{Name: "app:latest", ID: "own", NodeID: "m1"})
	if got, err := loadedWith(follower, nil, nil).Recall(t.Context(), "app:latest"); got.ID != "own" || err != nil {
		t.Errorf("a recorded image of a lost manager: %+v, %v", got, err)
	}
}
