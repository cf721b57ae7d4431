//go:build docker

package imagegc

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/build"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/jsonmessage"

	"shoal/api/assignment"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/worker/engine"
)

// TestOnlyOwnBuildsAreRemoved builds as a user and as shoal, with both builders, and then frees all that it may.
func TestOnlyOwnBuildsAreRemoved(t *testing.T) {
	t.Parallel()
	s := harness.NewSite(t, 3, lab.HostConfig{Engine: "installed"}, lab.HostConfig{Engine: "newest"}, lab.HostConfig{Engine: "newest", ContainerdStore: true})
	for i, name := range []string{"installed", "newest", "containerd"} {
		t.Run(name, func(t *testing.T) { removeOwnBuilds(t, s.Host(i+1).DockerSocket()) })
	}
}

func removeOwnBuilds(t *testing.T, socket string) {
	const failing = "COPY noise /\nRUN [\"/bin/web\", \"exit\", \"1\"]"
	api := harness.Dial(t, socket)
	docker, err := engine.New(engine.Config{Host: "unix://" + socket})
	harness.Must(t, err)
	defer docker.Close()
	versions := []build.BuilderVersion{build.BuilderV1, build.BuilderBuildKit}
	for _, version := range versions {
		_ = buildImage(t, api, version, "mine:1", "COPY noise /") // the next one makes it dangle
		harness.Must(t, buildImage(t, api, version, "mine:1", "COPY noise /\nENV A=1"))
		_ = buildImage(t, api, version, "mine:2", failing)
	}
	users := contents(t, docker)

	spare := int64(1 << 40)
	c := New(Config{
		Engine: docker, File: filepath.Join(t.TempDir(), "images.json"), Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
		Spare: func() int64 { return spare },
		Unused: func(_ context.Context, images []assignment.Image) (ids []string, _ error) {
			for _, img := range images {
				ids = append(ids, img.ID)
			}
			return ids, nil
		},
	})
	for _, version := range versions {
		if c.Build(t.Context(), func() error { return buildImage(t, api, version, "web", failing) }) == nil {
			t.Error("a failed build returns no error")
		}
		const stages = "COPY noise /first\nFROM " + harness.Image + "\nCOPY --from=0 /first /second\nENV A=1"
		harness.Must(t, c.Build(t.Context(), func() error { return buildImage(t, api, version, "shop-web", stages) }))
		harness.Must(t, c.Adopt(t.Context(), "shop-web", "shop-web", nil))
	}
	for id, r := range c.records {
		r.At = r.At.Add(-deployTime)
		c.records[id] = r
	}
	c.saveLocked()
	c = New(c.cfg)
	spare = -1
	harness.Must(t, c.collect(t.Context(), 0))
	if left := contents(t, docker); !slices.Equal(left, users) {
		t.Errorf("left\n%v\nwant\n%v", left, users)
	}
}

// contents returns the IDs of all images and cache records.
func contents(t *testing.T, docker *engine.Engine) (ids []string) {
	images, err := docker.Images(t.Context())
	harness.Must(t, err)
	for _, img := range images {
		ids = append(ids, img.ID)
	}
	records, err := docker.BuildCache(t.Context())
	harness.Must(t, err)
	for _, r := range records {
		ids = append(ids, r.ID)
	}
	slices.Sort(ids)
	return ids
}

func buildImage(t *testing.T, api *client.Client, version build.BuilderVersion, name, steps string) error {
	var archive bytes.Buffer
	files := tar.NewWriter(&archive)
	for file, text := range map[string]string{"Dockerfile": "FROM " + harness.Image + "\n" + steps, "noise": time.Now().String()} {
		harness.Must(t, files.WriteHeader(&tar.Header{Name: file, Mode: 0o644, Size: int64(len(text))}))
		_, err := io.WriteString(files, text)
		harness.Must(t, err)
	}
	harness.Must(t, files.Close())
	response, err := api.ImageBuild(t.Context(), &archive, build.ImageBuildOptions{Tags: []string{name}, Version: version, ForceRemove: true, NetworkMode: "none"})
	harness.Must(t, err)
	defer response.Body.Close()
	return jsonmessage.DisplayJSONMessagesStream(response.Body, io.Discard, 0, false, func(jsonmessage.JSONMessage) {})
}
