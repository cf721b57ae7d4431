package manager

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api/imagespec"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/manager/remote/image"
	"shoal/manager/remote/resolver"
)

func (m *Manager) newLoadedImages() *image.Loaded {
	return &image.Loaded{
		Store: m.store, LookUp: m.lookUpImage,
		Open: func(ctx context.Context, nodeID, path string) (io.ReadCloser, error) {
			return m.nodes.openEngine(ctx, nodeID, path, nil)
		},
	}
}

func (m *Manager) lookUpImage(ctx context.Context, ref, auth string) error {
	if m.cfg.ResolveTag == nil {
		return errdefs.ErrNotImplemented
	}
	q := resolver.Query{Image: ref, Auth: auth}
	if _, digest, isPinned := strings.Cut(ref, "@"); isPinned {
		q.Running = []string{digest} // saves the download of the manifest
	}
	found := m.cfg.ResolveTag(ctx, q)
	if found.Descriptor.Digest != "" {
		return nil
	}
	return cmp.Or(found.Failure, &imagespec.Failure{Message: "the registry has reported no digest"})
}

// CheckNotLoaded fails for the name of an image that was loaded on a node, which must not be pinned to
// Docker Hub's digest. lookUp fails unless a registry has a reference.
func (m *Manager) CheckNotLoaded(ctx context.Context, name string, lookUp func(ref string) error) error {
	nodeID := m.loaded.Holder(ctx, name, lookUp)
	if nodeID == "" {
		return nil
	}
	return errdefs.ErrNotFound.WithMessage(fmt.Sprintf("image %s on node %s is not known to come from Docker Hub; push it, or run 'docker pull %[1]s' there to replace it",
		name, m.View().Hostname(nodeID)))
}

// OutdatedServices returns those of a stack that run an earlier image than the one that was last loaded under a name.
func (m *Manager) OutdatedServices(ctx context.Context, stack, name string) []string {
	return m.loaded.Outdated(ctx, stack, name)
}

// serveLoadedImage tells a node whether to copy an image or to pull it.
func (m *Manager) serveLoadedImage(_ http.ResponseWriter, r *http.Request) (loaded assignment.LoadedImage, err error) {
	var q assignment.LoadedImageQuery
	if err := decodeRPC(r, &q); err != nil {
		return loaded, err
	}
	refresh := m.loaded.Recall
	if !q.AllowStale {
		if _, err := m.store.Linearizable(r.Context()); err != nil {
			return loaded, apierr.Unavailable("read the current revisions: %v", err)
		}
		refresh = m.loaded.Refresh
	}
	if loaded, err = refresh(r.Context(), q.Name); err != nil {
		return loaded, apierr.Unavailable("look for image %s: %v", q.Name, err)
	}
	return loaded, nil
}
