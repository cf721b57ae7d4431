package operation

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/api/volumerpc"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

var errImageNotStored = errdefs.ErrNotFound.WithMessage("it is not in the repository")

func builtImage(run *runspec.Spec) string {
	if run == nil {
		return ""
	}
	return run.ImageID
}

// keptImages returns the IDs of the built images that the revisions of services and stacks use.
func keptImages(v *state.View) []string {
	ids := map[string]bool{}
	for r := range v.AllRevisions() {
		ids[builtImage(r.Run)] = true
	}
	for stack := range v.Stacks() {
		for r := range v.StackRevisions(stack.Name) {
			for _, s := range r.Spec.Services {
				ids[builtImage(s.Run)] = true
			}
		}
	}
	delete(ids, "")
	return slices.Sorted(maps.Keys(ids))
}

// eachImage calls fn for all kept images, with their BackupID if they are stored, and counts the
// successes. An image that is not found is an error only if a service uses it now.
func (s session) eachImage(v *state.View, fn func(volumerpc.ArchiveRequest) error) (count int, failure error) {
	origin, stored, users := volumerpc.Origin{Cluster: v.Cluster().ID}, map[string]string{}, map[string]string{}
	for _, e := range s.entries {
		if e.Cluster == origin.Cluster {
			stored[e.Image] = e.ID
		}
	}
	for service := range v.Services() {
		users[builtImage(v.RunOf(service))] = service.Spec.Name
	}
	for _, image := range keptImages(v) {
		err := fn(volumerpc.ArchiveRequest{Repository: s.repository, Origin: origin, Image: image, BackupID: stored[image]})
		switch {
		case err == nil:
			count++
		case !errdefs.IsNotFound(err):
			failure = cmp.Or(failure, fmt.Errorf("image %.19s: %w", image, err))
		case users[image] != "":
			failure = cmp.Or(failure, apierr.Precondition(`the image of service %s is missing (%v); build it with "shoal stack deploy"`,
				users[image], err))
		}
	}
	return count, failure
}

func (s session) storeImages(ctx context.Context) (r volumerpc.Result, _ error) {
	count, err := s.eachImage(s.c.config.Store.View(), func(image volumerpc.ArchiveRequest) error {
		if image.BackupID != "" {
			return nil
		}
		return s.c.onAnyNode(ctx, true, func(ctx context.Context, a volumerpc.Archiver) error { return a.StoreImage(ctx, image) })
	})
	r.Note = fmt.Sprintf("created backup %s of the cluster's state (built images: %d)", s.op.BackupID, count)
	return r, err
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
