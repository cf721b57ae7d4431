package imagebuild

import (
	"context"
	"fmt"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/registry"

	"shoal/api/imagespec"
	"shoal/internal/docker/pin"
)

// pullBases has the engine pull the images that BuildKit has looked up. That of Engine 20.10 ignores /etc/docker/certs.d.
// It also requests the images of COPY --from only after the others, so they come from the Dockerfile.
func (j *job) pullBases(ctx context.Context) error {
	for _, name := range j.progress.lookups {
		if err := j.provide(ctx, pin.WithTag(name)); err != nil {
			return err
		}
	}
	references, _ := referencesOf(string(j.dockerfile), j.options.Args, nil)
	for _, ref := range references {
		if !ref.isSource {
			continue
		}
		name := ref.tagged
		if chosen, err := j.choose(ctx, name); err == nil && chosen.digest != "" {
			name += "@" + chosen.digest.String()
		}
		if err := j.provide(ctx, name); err != nil {
			j.Step(err.Error()) // the build may not need its stage
		}
	}
	return nil
}

// pullOtherBases pulls what the builder would have, except the bases that were just built, and lets it use the engine's images.
func (j *job) pullOtherBases(ctx context.Context) error {
	for _, tagged := range BaseTags(j.dockerfile, j.options.Args) {
		isRequested := j.options.PullOnly == "" || j.options.PullOnly == tagged
		if !isRequested || slices.Contains(j.options.BuiltBases, tagged) {
			continue
		}
		if err := j.pull(ctx, tagged); err != nil {
			return err
		}
	}
	j.options.Pull = false
	return nil
}

// provide pulls an image that the engine lacks, or of which the build wants the newest version.
func (j *job) provide(ctx context.Context, name string) error {
	if _, err := j.Client.ImageInspect(ctx, name); err == nil && !j.options.Pull {
		return nil
	}
	err := j.pull(ctx, name)
	if errdefs.IsNotFound(err) && slices.Contains(j.options.CurrentBases, name) {
		return fmt.Errorf("the running image has the base %s: %w in the registry; deploy with --pull to use the newest one", name, errdefs.ErrNotFound)
	}
	return err
}

func (j *job) pull(ctx context.Context, name string) error {
	j.Step("pulling " + name)
	body, err := j.Client.ImagePull(ctx, name, image.PullOptions{Platform: j.options.Platform, RegistryAuth: j.registryAuth(name)})
	if err == nil {
		defer body.Close()
		err = Read(body, j.bases.readStatus)
	}
	if err != nil {
		return fmt.Errorf("pull the base image %s: %w", name, err)
	}
	return nil
}

func (j *job) registryAuth(name string) (auth string) {
	for host, credentials := range j.options.Credentials {
		if imagespec.NormalizeRegistry(host) == imagespec.RegistryOf(name) {
			auth, _ = registry.EncodeAuthConfig(credentials) // it has only strings
		}
	}
	return auth
}
