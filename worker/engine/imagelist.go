package engine

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"

	"shoal/internal/apierr"
	"shoal/internal/backoff"
)

// ListedImage is an entry of the engine's image list.
type ListedImage struct {
	ID            string
	Tags, Digests []string
	ParentID      string    // set for images of the classic builder
	Created       time.Time // in whole seconds
}

// Images lists all images.
func (e *Engine) Images(ctx context.Context) ([]ListedImage, error) {
	all, err := e.listImages(ctx, image.ListOptions{All: true})
	list := make([]ListedImage, len(all))
	// Older engines list a placeholder, and the containerd store lists digests among the tags.
	noTag := func(name string) bool { return name == "<none>:<none>" || strings.Contains(name, "@") }
	noDigest := func(name string) bool { return name == "<none>@<none>" }
	for i, s := range all {
		list[i] = ListedImage{
			ID: s.ID, Tags: slices.DeleteFunc(s.RepoTags, noTag), Digests: slices.DeleteFunc(s.RepoDigests, noDigest),
			ParentID: s.ParentID, Created: time.Unix(s.Created, 0),
		}
	}
	return list, kind(err)
}

func (e *Engine) listImages(ctx context.Context, options image.ListOptions) ([]image.Summary, error) {
	return despiteRemovals(ctx, func() ([]image.Summary, error) { return e.client().ImageList(ctx, options) })
}

// despiteRemovals repeats a request that reads the snapshots of all images or containers. With the
// containerd store, the request fails while one of them is being removed: with "not found", or with
// an internal error where the engine drops the kind.
func despiteRemovals[T any](ctx context.Context, read func() (T, error)) (T, error) {
	const attempts = 7 // with 1.6 to 3.2 s of pauses
	pauses := backoff.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}
	for attempt := 1; ; attempt++ {
		result, err := read()
		mayBeRemoval := errdefs.IsNotFound(err) || errdefs.IsInternal(err)
		if !mayBeRemoval || attempt == attempts {
			return result, err
		}
		if err := pauses.Wait(ctx); err != nil {
			return result, err
		}
	}
}

// ContainersOf returns the containers of an image, running or not.
func (e *Engine) ContainersOf(ctx context.Context, imageID string) (list []Summary, _ error) {
	containers, err := e.client().ContainerList(ctx, container.ListOptions{All: true})
	for _, c := range containers {
		if c.ImageID == imageID {
			list = append(list, summarize(c))
		}
	}
	return list, kind(err)
}

// RemoveUnusedImage removes an image with its tags. It returns ErrConflict if any container uses it.
func (e *Engine) RemoveUnusedImage(ctx context.Context, img ListedImage) error {
	containers, err := e.ContainersOf(ctx, img.ID)
	if err != nil {
		return err
	}
	if len(containers) > 0 {
		return apierr.Conflict("image %s is used by a container", img.ID)
	}
	// Without force, the engine removes an image by ID only if it has at most one tag.
	for _, ref := range slices.Concat(img.Tags[min(1, len(img.Tags)):], []string{img.ID}) {
		if _, err := e.client().ImageRemove(ctx, ref, image.RemoveOptions{}); err != nil {
			return kind(err)
		}
	}
	return nil
}
