//go:build docker

package image

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/build"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/jsonmessage"

	"shoal/integration/harness"
)

// buildAsUser leaves a dangling image, a tagged one and a failed build of each builder, and returns what they have added.
func buildAsUser(t *testing.T, engine *client.Client) (ids []string) {
	before := engineContents(t, engine)
	for _, version := range []build.BuilderVersion{build.BuilderV1, build.BuilderBuildKit} {
		harness.Must(t, buildNoise(t, engine, version, "ENV A=1"))
		harness.Must(t, buildNoise(t, engine, version, "ENV A=2"))
		if buildNoise(t, engine, version, `RUN ["/bin/web", "exit", "1"]`) == nil {
			t.Fatal("the build did not fail")
		}
	}
	return slices.DeleteFunc(engineContents(t, engine), func(id string) bool { return slices.Contains(before, id) })
}

// engineContents returns the IDs of all images and cache records.
func engineContents(t *testing.T, engine *client.Client) (ids []string) {
	images, err := engine.ImageList(t.Context(), image.ListOptions{All: true})
	harness.Must(t, err)
	for _, img := range images {
		ids = append(ids, img.ID)
	}
	harness.WaitFor(t, "the list of the build cache", func() (string, bool) { // Engine 20.10 refuses while shoal lists it
		usage, err := engine.DiskUsage(t.Context(), types.DiskUsageOptions{})
		for _, r := range usage.BuildCache {
			ids = append(ids, r.ID)
		}
		return fmt.Sprint(err), err == nil
	})
	return ids
}

func buildNoise(t *testing.T, engine *client.Client, version build.BuilderVersion, lastStep string) error {
	var archive bytes.Buffer
	files := tar.NewWriter(&archive)
	for file, text := range map[string]string{"Dockerfile": "FROM " + harness.Image + "\nCOPY noise /\n" + lastStep, "noise": rand.Text()} {
		harness.Must(t, files.WriteHeader(&tar.Header{Name: file, Mode: 0o644, Size: int64(len(text))}))
		_, err := io.WriteString(files, text)
		harness.Must(t, err)
	}
	harness.Must(t, files.Close())
	options := build.ImageBuildOptions{Tags: []string{"mine:1"}, Version: version, ForceRemove: true, NetworkMode: "none"}
	response, err := engine.ImageBuild(t.Context(), &archive, options)
	harness.Must(t, err)
	defer response.Body.Close()
	return jsonmessage.DisplayJSONMessagesStream(response.Body, io.Discard, 0, false, func(jsonmessage.JSONMessage) {})
}
