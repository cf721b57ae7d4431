package build

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/jsonmessage"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/imagebuild"
	"shoal/internal/docker/platform"
)

// Ensure returns the engine's image with this name, and pulls it first if the engine lacks
// it for the wanted platform, which may be empty. It authenticates with PushAuth.
func (b Builder) Ensure(ctx context.Context, name, wanted string) (image.InspectResponse, error) {
	found, err := b.Client.ImageInspect(ctx, name)
	fits := platform.Satisfies(path.Join(found.Os, found.Architecture, found.Variant), wanted)
	if err == nil && fits || err != nil && !errdefs.IsNotFound(err) {
		return found, err
	}
	auth, err := b.PushAuth(name)
	if err != nil {
		return found, err
	}
	fmt.Fprintf(b.Progress, "Pulling image %s\n", name)
	body, err := b.Client.ImagePull(ctx, name, image.PullOptions{RegistryAuth: auth, Platform: wanted})
	if err == nil {
		defer body.Close()
		err = imagebuild.Read(body, func(jsonmessage.JSONMessage) {})
	}
	if err != nil {
		return found, fmt.Errorf("pull image %s: %w", name, err)
	}
	return b.Client.ImageInspect(ctx, name)
}

// Load loads the archive of one untagged image and returns its ID, which depends on the
// engine's image store.
func Load(ctx context.Context, engine *client.Client, archive io.Reader) (id string, err error) {
	response, err := engine.ImageLoad(ctx, archive, client.ImageLoadWithQuiet(true))
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	err = imagebuild.Read(response.Body, func(m jsonmessage.JSONMessage) {
		if loaded, ok := strings.CutPrefix(m.Stream, "Loaded image ID: "); ok {
			id = strings.TrimSpace(loaded)
		}
	})
	if err == nil && id == "" {
		err = errors.New("the engine did not report the ID of the loaded image")
	}
	return id, err
}

// Pin makes a service run the image with this ID, which nodes copy from each other instead of pulling it.
func Pin(s *stackspec.Service, id string, platform swarm.Platform) {
	name := s.TaskTemplate.ContainerSpec.Image
	use(s, map[string]built{name: {ref: name, id: id, platform: platform}})
	if s.Run.Pull == runspec.PullAlways {
		s.Run.Pull = ""
	}
}

// AddFile writes a file, or what stands for a directory or a link, into an archive
// under a name; own may change its header, nil leaves it. Sockets are left out.
func AddFile(out *tar.Writer, file, name string, info fs.FileInfo, own func(*tar.Header)) error {
	return imagebuild.AddFile(out, file, name, info, own)
}
