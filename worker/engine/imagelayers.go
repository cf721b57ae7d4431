package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/system"
	"github.com/docker/docker/api/types/versions"
	"github.com/docker/docker/client"

	"shoal/internal/docker/imagearchive"
)

// manifestsVersion is the API version from which the engine reports whether it has all content of an image.
const manifestsVersion = "1.48"

// HeldLayers returns how many of the lowest layers of an image an archive for this engine may leave out.
// Only the images for which usable returns true count.
func (e *Engine) HeldLayers(ctx context.Context, layers []string, usable func(imageID string) bool) (held int, _ error) {
	if detects, err := e.detectsMissingLayers(ctx); err != nil || !detects {
		return 0, err
	}
	images, err := e.listImages(ctx, image.ListOptions{})
	if err != nil {
		return 0, kind(err)
	}
	var earlier map[string][]string
	if cached := e.layers.Load(); cached != nil {
		earlier = *cached
	}
	current := map[string][]string{}
	for _, summary := range images {
		own, isCached := earlier[summary.ID]
		if !isCached {
			img, err := e.Image(ctx, summary.ID)
			if err != nil {
				continue // it may have been removed
			}
			own = img.Layers
		}
		current[summary.ID] = own
		if usable(summary.ID) {
			held = max(held, imagearchive.SharedLayers(own, layers))
		}
	}
	e.layers.Store(&current)
	return held, ctx.Err()
}

// detectsMissingLayers reports whether a load fails if the engine turns out to lack a layer. The
// containerd image store accepts such an archive, and only newer engines reveal that afterwards.
func (e *Engine) detectsMissingLayers(ctx context.Context) (bool, error) {
	version, err := e.APIVersion(ctx)
	if err != nil || !versions.LessThan(version, manifestsVersion) {
		return err == nil, err
	}
	info, err := e.client().Info(ctx)
	usesContainerd := hasContainerdStore(info)
	return err == nil && !usesContainerd, kind(err)
}

// checkComplete removes a loaded image for which the containerd image store lacks a layer. That store
// needs a layer in the same compression as the sender had.
func (e *Engine) checkComplete(ctx context.Context, id string) error {
	cli := e.client()
	if id == "" || versions.LessThan(cli.ClientVersion(), manifestsVersion) {
		return nil
	}
	ctx = context.WithoutCancel(ctx) // an incomplete image must not stay
	got, err := cli.ImageInspect(ctx, id, client.ImageInspectWithManifests(true))
	if err != nil {
		return kind(err)
	}
	isUsable := func(m image.ManifestSummary) bool { return m.Available && m.Kind == image.ManifestKindImage }
	if len(got.Manifests) == 0 || slices.ContainsFunc(got.Manifests, isUsable) {
		return nil
	}
	_, err = cli.ImageRemove(ctx, id, image.RemoveOptions{})
	return errors.Join(fmt.Errorf("the archive lacks a layer of its image: %w", errdefs.ErrInvalidArgument), kind(err))
}

// LoadRestricted is LoadNew for a sender that may use only the allowed layers without sending them.
// It also returns the digests of the image's layers, in the form that allowed takes.
func (e *Engine) LoadRestricted(ctx context.Context, archive io.Reader, allowed func(digest string) bool) (id string, layers []string, err error) {
	in, finish := pipeFrom(func(out io.Writer) (err error) {
		layers, err = imagearchive.Restrict(out, archive, allowed)
		return err
	})
	id, err = e.LoadNew(ctx, in)
	if refusal := finish(); errdefs.IsInvalidArgument(refusal) {
		return "", nil, refusal
	}
	return id, layers, err
}

func hasContainerdStore(info system.Info) bool {
	return slices.Contains(info.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"})
}
