package manager

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/manager/remote/image"
	"shoal/manager/remote/resolver"
)

func (m *Manager) newLoadedImages() *image.Loaded {
	return &image.Loaded{
		Store: m.store, InRegistry: m.inRegistry,
		Open: func(ctx context.Context, nodeID, path string) (io.ReadCloser, error) {
			return m.nodes.openEngine(ctx, nodeID, path, nil)
		},
	}
}

func (m *Manager) inRegistry(ctx context.Context, ref, auth string) bool {
	if m.cfg.ResolveTag == nil {
		return false
	}
	_, digest, _ := strings.Cut(ref, "@")
	return m.cfg.ResolveTag(ctx, resolver.Query{Image: ref, Auth: auth, Running: []string{digest}}).IsCurrent(digest)
}

// CheckNotLoaded fails for the name of an image that was loaded on a manager, which must not be pinned to
// Docker Hub's digest. lookUp fails unless a registry has a reference.
func (m *Manager) CheckNotLoaded(ctx context.Context, name string, lookUp func(ref string) error) error {
	found := m.loaded.Find(ctx, name, func(ref string) bool { return lookUp(ref) == nil })
	if found == nil {
		return nil
	}
	return errdefs.ErrNotFound.WithMessage(fmt.Sprintf("image %s on node %s is not known to come from Docker Hub; push it, or run 'docker pull %[1]s' there to replace it",
		name, m.View().Hostname(found.NodeID)))
}

// serveLoadedImage tells a node whether to copy an image or to pull it.
func (m *Manager) serveLoadedImage(_ http.ResponseWriter, r *http.Request) (loaded assignment.LoadedImage, err error) {
	if err := decodeRPC(r, &loaded); err != nil {
		return loaded, err
	}
	if _, err := m.store.Linearizable(r.Context()); err != nil {
		return loaded, apierr.Unavailable("read the current revisions: %v", err)
	}
	if loaded.ID, err = m.loaded.Refresh(r.Context(), loaded.Name); err != nil {
		return loaded, apierr.Unavailable("record image %s: %v", loaded.Name, err)
	}
	return loaded, nil
}
