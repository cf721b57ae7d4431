package operation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/remote/image"
	"shoal/raftstore/state"
)

var errImageNotStored = errdefs.ErrNotFound.WithMessage("it is not in the repository")

// keptImages returns the IDs of the built images that a backup of the state needs.
func keptImages(v *state.View) (ids []string) {
	for _, image := range query.BuiltImages(v) {
		ids = append(ids, image.ID)
	}
	return ids
}

// eachImage calls fn for all kept images, with their BackupID if they are stored, and counts the
// successes. An image that is not found is an error only if a service uses it now.
func (s session) eachImage(v *state.View, fn func(volumerpc.ArchiveRequest) error) (count int, failure error) {
	stored := map[string]string{}
	for _, e := range s.entries {
		if e.Cluster == v.Cluster().ID {
			stored[e.Image] = e.ID
		}
	}
	images := query.BuiltImages(v)
	slices.SortStableFunc(images, func(a, b api.BuiltImage) int { return len(b.Current) - len(a.Current) }) // tasks may wait for these
	for _, image := range images {
		err := fn(volumerpc.ArchiveRequest{Repository: s.repository, Image: image.ID, BackupID: stored[image.ID]})
		switch {
		case err == nil:
			count++
		case !errdefs.IsNotFound(err):
			failure = cmp.Or(failure, fmt.Errorf("image %.19s: %w", image.ID, err))
		case len(image.Current) > 0:
			failure = cmp.Or(failure, apierr.Precondition(`the image of service %s is missing (%v); build it with "shoal stack deploy"`,
				image.Current[0], err))
		}
	}
	return count, failure
}

func (s session) storeImages(ctx context.Context) (r volumerpc.Result, _ error) {
	generation, err := s.c.enterGeneration(ctx, s.repository, s.history)
	if err != nil {
		return r, err
	}
	count, err := s.eachImage(s.c.config.Store.View(), func(request volumerpc.ArchiveRequest) error {
		// A returning host of version 1.2.0 may remove the copy of an earlier generation.
		isOwnCopy := func(e volumerpc.Entry) bool {
			return e.Image == request.Image && e.Cluster == generation.Cluster && e.Generation == generation.Number
		}
		if slices.ContainsFunc(s.entries, isOwnCopy) {
			return nil
		}
		request.Origin.Cluster = generation.Tag()
		err := s.storeImage(ctx, request)
		if errdefs.IsNotFound(err) && request.BackupID != "" {
			return nil // the earlier copy is the only one
		}
		return err
	})
	r.Note = fmt.Sprintf("created backup %s of the cluster's state (built images: %d)", s.op.BackupID, count)
	return r, err
}

func (s session) storeImage(ctx context.Context, request volumerpc.ArchiveRequest) error {
	err := s.c.onAnyNode(ctx, true, func(ctx context.Context, a volumerpc.Archiver) error { return a.StoreImage(ctx, request) })
	v := s.c.config.Store.View()
	skipped := unaskedNodes(v)
	if !errdefs.IsNotFound(err) || len(skipped) == 0 {
		return err
	}
	if s.fetchImage(ctx, v, request.Image) {
		err = s.archiver.StoreImage(ctx, request)
	}
	if errdefs.IsNotFound(err) {
		return fmt.Errorf("%w; nodes that could not store it: %s", err, strings.Join(skipped, "; "))
	}
	return err
}

// fetchImage reports whether the session's node has got the image of a service from a node that cannot store it.
func (s session) fetchImage(ctx context.Context, v *state.View, imageID string) bool {
	host, ok := s.archiver.(TaskHost)
	if !ok {
		return false
	}
	for service := range v.Services() {
		if query.Deref(v.RunOf(service)).ImageID != imageID {
			continue
		}
		request := image.Required(v.Revision(service.ID, service.Revision))[0]
		request.Policy = runspec.PullMissing
		err := pull(ctx, host, request)
		if err != nil {
			s.c.log.Warn("failed to fetch a built image for a backup", "service", service.Spec.Name, "error", err)
		}
		return err == nil
	}
	return false
}

// unaskedNodes says why some nodes cannot store an image that they may have.
func unaskedNodes(v *state.View) (reasons []string) {
	pl := &Planner{v: v}
	for n := range v.Nodes() {
		if err := pl.checkAgent(n, volumerpc.Restic); err != nil && len(reasons) < maxReasons {
			reasons = append(reasons, query.HostnameOf(v, n.ID)+": "+err.Error())
		}
	}
	return reasons
}

func isLoadingInBackground(v *state.View) bool {
	return slices.ContainsFunc((&Planner{v: v}).inProgress(), func(op *state.VolumeOperation) bool { return op.Type == typeImages && op.Background })
}

// loadImages loads each image on one node that can pass it on. If all nodes use another image
// store than its builder did, each needs its own copy.
func (s session) loadImages(ctx context.Context) (r volumerpc.Result, _ error) {
	count, err := s.eachImage(s.c.config.Store.View(), func(image volumerpc.ArchiveRequest) error {
		var loaded bool
		err := s.c.onAnyNode(ctx, true, func(ctx context.Context, a volumerpc.Archiver) error {
			source, err := a.LoadImage(ctx, image)
			if err != nil || source {
				return err
			}
			loaded = true
			return errdefs.ErrNotFound
		})
		if loaded && errdefs.IsNotFound(err) {
			return nil
		}
		return err
	})
	r.Note = fmt.Sprintf("built images available: %d", count)
	return r, err
}
