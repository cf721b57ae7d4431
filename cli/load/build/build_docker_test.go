//go:build docker

package build

import (
	"archive/tar"
	"errors"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"

	"shoal/api/stackspec"
	"shoal/internal/id"
)

// TestEngineBuildsWhatIsAsked has a real engine take every option, and looks into
// the image: what was only needed to build it is not there.
func TestEngineBuildsWhatIsAsked(t *testing.T) {
	api, err := client.NewClientWithOpts(client.FromEnv, client.WithAPIVersionNegotiation())
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	name := "shoal-build-" + id.New()[:8]
	b := Builder{Client: api, PushAuth: func(string) (string, error) { return "", nil }, Progress: t.Output(), BuildKit: new(false)}
	spec := &stackspec.Spec{Services: []stackspec.Service{service("web", name)}}
	to := "/app/"
	i := Image{
		Service: "web", Name: name, Tags: []string{name + ":again"}, Context: tree(t, map[string]string{"a": "1", "secret/key": "x", ".dockerignore": "secret"}),
		Inline: "ARG TO=/wrong/\nFROM scratch AS first\nARG TO\nCOPY . ${TO}\nFROM scratch AS second\n", Args: map[string]*string{"TO": &to, "HTTP_PROXY": nil},
		Target: "first", Labels: map[string]string{"l": "v"}, Network: "none", ShmSize: 1 << 20, ExtraHosts: []string{"db:10.0.0.1"},
		Ulimits: []*container.Ulimit{{Name: "nofile", Soft: 10, Hard: 20}}, CacheFrom: []string{"none:1"}, Platform: "linux/" + runtime.GOARCH, NoCache: true,
	}
	if err := b.Run(t.Context(), []Image{i}, spec); err != nil {
		t.Fatal(err)
	}
	defer func() {
		for _, ref := range []string{name, name + ":again"} {
			if _, err := api.ImageRemove(t.Context(), ref, image.RemoveOptions{PruneChildren: true}); err != nil {
				t.Error(err)
			}
		}
	}()
	built, err := api.ImageInspect(t.Context(), name+":again")
	if err != nil || built.ID != spec.Services[0].Run.ImageID || built.Config.Labels["l"] != "v" {
		t.Errorf("image %+v, %v; want %s", built, err, spec.Services[0].Run.ImageID)
	}
	if got, want := contents(t, api, built.ID), []string{"app/.dockerignore", "app/a"}; !slices.Equal(got, want) {
		t.Errorf("the image has %q, want %q", got, want)
	}

	i.Inline, i.Target = "FROM scratch\nCOPY nothing /\n", ""
	if err := b.Run(t.Context(), []Image{i}, spec); err == nil || !strings.Contains(err.Error(), "build of service web: COPY failed") || !strings.Contains(err.Error(), "\n  Step 2/") {
		t.Errorf("a build that fails: %v", err)
	}
}

// contents are the files that an image puts into the directory app.
func contents(t *testing.T, api *client.Client, imageID string) (names []string) {
	t.Helper()
	created, err := api.ContainerCreate(t.Context(), &container.Config{Image: imageID, Cmd: []string{"none"}}, nil, nil, nil, "")
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := api.ContainerRemove(t.Context(), created.ID, container.RemoveOptions{}); err != nil {
			t.Error(err)
		}
	}()
	out, err := api.ContainerExport(t.Context(), created.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	for in := tar.NewReader(out); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			slices.Sort(names)
			return names
		}
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(header.Name, "app/") && header.Typeflag == tar.TypeReg {
			names = append(names, header.Name)
		}
	}
}
